-- Rows of silos that died while they joined or stopped are removed, too. A row is as old as the latest time in it: the
-- silo's start, its heartbeat, or a vote against it. Votes are written as "address,time" with | between them.
-- Status 3 means active.

update orleansquery set querytext = $$
delete from orleans_raft_silo
where cluster_id = @DeploymentId and status <> 3 and greatest(started, alive,
    (select max(split_part(vote, ',', 2)::timestamptz) from unnest(string_to_array(suspicions, '|')) vote)) < @IAmAliveTime
$$
where querykey = 'CleanupDefunctSiloEntriesKey';
