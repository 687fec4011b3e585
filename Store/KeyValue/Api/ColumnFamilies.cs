namespace Orleans.Raft.KeyValue;

internal static class ColumnFamilies
{
    public const int Count = (int)ColumnFamily.Write + 1;
}
