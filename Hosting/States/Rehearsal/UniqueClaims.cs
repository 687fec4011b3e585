using System.Security.Cryptography;
using System.Text;

namespace Orleans.Raft.States;

/// <summary>Finds the states that share a value of a unique index. Their hashes wait on disk, so memory is bounded.
/// </summary>
/// <param name="maxInMemory">How many values are compared at once.</param>
internal sealed class UniqueClaims(int maxInMemory = 100_000) : IDisposable
{
    private const int Parts = 64;

    private readonly (BinaryWriter? File, long Count)[] _parts = new (BinaryWriter?, long)[Parts];
    private readonly List<string> _indexes = [];

    public void Add(string index, byte[][] values, Subject subject)
    {
        if (!_indexes.Contains(index)) _indexes.Add(index);
        int number = _indexes.IndexOf(index);
        foreach (Guid hash in values.Select(value => new Guid(SHA256.HashData(value).AsSpan(0, 16))).Distinct())
        {
            ref (BinaryWriter? File, long Count) part = ref _parts[(uint)hash.GetHashCode() % Parts];
            BinaryWriter file = part.File ??= new(ScratchFile.Create());
            part.Count++;
            file.Write7BitEncodedInt(number);
            file.Write(hash.ToByteArray());
            file.Write(subject.Type);
            file.Write(subject.Key);
        }
    }

    /// <summary>Lists each state once for each value that another state has too.</summary>
    public IEnumerable<(string Index, Subject State)> FindShared()
    {
        foreach ((BinaryWriter? file, long count) in _parts)
        {
            for (long pass = 0, passes = (count + maxInMemory - 1) / maxInMemory; pass < passes; pass++)
            {
                // Null stands for a first owner that has been listed.
                Dictionary<(int, Guid), Subject?> owners = [];
                file!.BaseStream.Position = 0;
                using var reader = new BinaryReader(file.BaseStream, Encoding.UTF8, leaveOpen: true);
                for (long i = 0; i < count; i++)
                {
                    (int Index, Guid Hash) claim = (reader.Read7BitEncodedInt(), new Guid(reader.ReadBytes(16)));
                    var state = new Subject("state", reader.ReadString(), reader.ReadString());
                    if ((uint)claim.Hash.GetHashCode() / Parts % passes != pass || owners.TryAdd(claim, state))
                        continue;
                    if (owners[claim] is { } first) yield return (_indexes[claim.Index], first);
                    owners[claim] = null;
                    yield return (_indexes[claim.Index], state);
                }
            }
        }
    }

    public void Dispose() => Array.ForEach(_parts, part => part.File?.Dispose());
}
