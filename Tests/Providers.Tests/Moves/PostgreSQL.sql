-- Queries for Orleans' ADO.NET providers. The table of states has the columns of Orleans' own script.
create table orleansquery (querykey text primary key, querytext text not null);
create table orleansstorage (grainidhash integer, grainidn0 bigint, grainidn1 bigint, graintypehash integer,
    graintypestring varchar(512), grainidextensionstring varchar(512), serviceid varchar(150), payloadbinary bytea,
    version integer);
create index on orleansstorage (grainidhash, graintypehash);
create table reminders (service text, grainid text, remindername text, starttime timestamptz, period bigint,
    hash integer, version serial, primary key (service, grainid, remindername));

insert into orleansquery
select name, replace(replace(replace(query,
    'STATE', 'grainidhash = @GrainIdHash and graintypehash = @GrainTypeHash and grainidn0 = @GrainIdN0
        and grainidn1 = @GrainIdN1 and graintypestring = @GrainTypeString and serviceid = @ServiceId
        and grainidextensionstring is not distinct from @GrainIdExtensionString'),
    'REMINDERS', 'select grainid, remindername, starttime, period, version from reminders where service = @ServiceId'),
    'REMINDER', 'grainid = @GrainId and remindername = @ReminderName')
from (values
    ('ReadFromStorageKey', 'select payloadbinary, version from orleansstorage where STATE'),
    ('WriteToStorageKey', 'with changed as (update orleansstorage set payloadbinary = @PayloadBinary, version = version + 1
            where STATE and version = @GrainStateVersion returning version),
        added as (insert into orleansstorage select @GrainIdHash, @GrainIdN0, @GrainIdN1, @GrainTypeHash, @GrainTypeString,
                @GrainIdExtensionString, @ServiceId, @PayloadBinary, 1
            where @GrainStateVersion is null and not exists (select from orleansstorage where STATE) returning version)
        select version as NewGrainStateVersion from changed union all select version from added'),
    ('ClearStorageKey', 'update orleansstorage set payloadbinary = null, version = version + 1
        where STATE and version = @GrainStateVersion returning version as NewGrainStateVersion'),
    ('DeleteStorageKey', 'delete from orleansstorage
        where STATE and version = @GrainStateVersion returning version + 1 as NewGrainStateVersion'),
    ('UpsertReminderRowKey', 'insert into reminders values (@ServiceId, @GrainId, @ReminderName, @StartTime, @Period, @GrainHash)
        on conflict (service, grainid, remindername) do update
        set starttime = excluded.starttime, period = excluded.period, version = excluded.version returning version'),
    ('ReadReminderRowsKey', 'REMINDERS and grainid = @GrainId'),
    ('ReadReminderRowKey', 'REMINDERS and REMINDER'),
    ('ReadRangeRows1Key', 'REMINDERS and hash > @BeginHash and hash <= @EndHash'),
    ('ReadRangeRows2Key', 'REMINDERS and (hash > @BeginHash or hash <= @EndHash)'),
    ('DeleteReminderRowKey', 'with gone as (delete from reminders where service = @ServiceId and REMINDER
        and version = @Version returning 1) select count(*) > 0 from gone'),
    ('DeleteReminderRowsKey', 'delete from reminders where service = @ServiceId')) as queries (name, query);
