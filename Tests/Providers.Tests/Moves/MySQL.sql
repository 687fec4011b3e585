-- Queries for Orleans' ADO.NET grain storage. The table of states has the columns of Orleans' own script.
create table OrleansQuery (QueryKey varchar(64) primary key, QueryText text not null);
create table OrleansStorage (GrainIdHash int, GrainIdN0 bigint, GrainIdN1 bigint, GrainTypeHash int,
    GrainTypeString varchar(512), GrainIdExtensionString varchar(512), ServiceId varchar(150), PayloadBinary blob,
    Version int, index (GrainIdHash, GrainTypeHash)) character set utf8mb4;

insert into OrleansQuery values
    ('ReadFromStorageKey', 'select PayloadBinary, Version from OrleansStorage where STATE'),
    ('WriteToStorageKey', 'update OrleansStorage set PayloadBinary = @PayloadBinary, Version = Version + 1
            where STATE and Version = @GrainStateVersion;
        set @changed = row_count();
        insert into OrleansStorage select @GrainIdHash, @GrainIdN0, @GrainIdN1, @GrainTypeHash, @GrainTypeString,
                @GrainIdExtensionString, @ServiceId, @PayloadBinary, 1 from dual
            where @GrainStateVersion is null and not exists (select 1 from OrleansStorage where STATE);
        set @changed = @changed + row_count(); RESULT'),
    ('ClearStorageKey', 'update OrleansStorage set PayloadBinary = null, Version = Version + 1
            where STATE and Version = @GrainStateVersion;
        set @changed = row_count(); RESULT'),
    ('DeleteStorageKey', 'delete from OrleansStorage where STATE and Version = @GrainStateVersion;
        set @changed = row_count(); RESULT');

update OrleansQuery set QueryText = replace(replace(QueryText,
    'STATE', 'GrainIdHash = @GrainIdHash and GrainTypeHash = @GrainTypeHash and GrainIdN0 = @GrainIdN0
        and GrainIdN1 = @GrainIdN1 and GrainTypeString = @GrainTypeString and ServiceId = @ServiceId
        and GrainIdExtensionString <=> @GrainIdExtensionString'),
    'RESULT', 'select coalesce(@GrainStateVersion, 0) + 1 as NewGrainStateVersion from dual where @changed > 0');
