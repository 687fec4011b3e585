namespace Orleans.Raft.Providers.Tests;

/// <summary>Random grains of every kind, and what each must read.</summary>
internal sealed class NoteModel
{
    private static readonly string[] KeyParts =
        ["b2", "cafe", "CAFE", "007", "7", "0", "5f3a9c01", "f81d4fae7dec11d0a76500a0c91e6bf6",
        "+", "/", "_", "\\", "#", "?", "x", "-", "\u00e9\u6771", "%41", ".json"];

    private static readonly string[] Paths = ["./p1", "docs/../p2", "../p3", "docs/./p4", "docs./p5", "p6/..", "p7."];

    private readonly Dictionary<GrainId, string?> _model = [];

    /// <summary>Grains that share a row overwrite each other, so the model is what they read in the end.</summary>
    public async Task<GrainId[]> FillAsync(IGrainFactory grains, Random random, bool binary, int count)
    {
        IAnyNote[] notes = [.. Enumerable.Range(0, count).Select(_ => Draw(grains, random)),
            .. Paths.Select(path => grains.GetGrain<ITwinNote>(path))];
        foreach (IAnyNote note in notes)
        {
            await note.Read();
            await note.Write($"{note.GetGrainId()}");
            if (random.Next(10) == 0) await note.Write(null);
        }
        IAnyNote[] special = [grains.GetGrain<IRichNote>(1), grains.GetGrain<IListeningNote>("ear")];
        foreach (IAnyNote note in special) await note.Write(binary ? "binary" : "json");
        foreach (IAnyNote note in notes.Concat(special)) _model[note.GetGrainId()] = await note.Read();
        Assert.NotEmpty(_model[special[1].GetGrainId()]!);
        return [.. notes.Select(note => note.GetGrainId())];
    }

    public async Task ChangeAsync(IGrainFactory grains, GrainId[] notes, Random random)
    {
        foreach (GrainId note in notes)
            await grains.GetGrain<IAnyNote>(note).Write(_model[note] = random.Next(2) == 0 ? null : $"{random.Next()}");
    }

    public async Task CheckAsync(IGrainFactory grains, int seed)
    {
        foreach ((GrainId grain, string? text) in _model)
            Assert.Equal((seed, grain, text), (seed, grain, await grains.GetGrain<IAnyNote>(grain).Read()));
    }

    private static IAnyNote Draw(IGrainFactory grains, Random random)
    {
        string text = string.Concat(random.GetItems(KeyParts, random.Next(4) / 3 + 1 + random.Next(3) / 2));
        long number = random.Next(3) == 0 ? random.NextInt64(long.MinValue, long.MaxValue) : random.Next(-1, 9);
        var guid = new Guid(
            [.. BitConverter.GetBytes(random.Next(2) * random.NextInt64()), .. BitConverter.GetBytes(number)]);
        return random.Next(10) switch
        {
            0 => grains.GetGrain<IGuidNote>(guid),
            1 => grains.GetGrain<IGuidCompoundNote>(guid, text),
            2 => grains.GetGrain<IIntegerNote>(number),
            3 => grains.GetGrain<IIntegerCompoundNote>(number, text),
            4 => grains.GetGrain<IOldStyleNote>(number),
            5 => grains.GetGrain<IMadeNote>(number),
            6 => grains.GetGrain<ITwinNote>(text),
            7 => random.Next(2) == 0 ? grains.GetGrain<ITwinNote<int>>(
                text) : grains.GetGrain<ITwinNote<List<TextNote>>>(text),
            _ => grains.GetGrain<IStringNote>(text),
        };
    }
}
