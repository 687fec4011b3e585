using System.Collections.Immutable;
using System.IO.Hashing;

namespace Orleans.Raft.Application.Tests;

/// <summary>One application: a seed, and the features that are switched on.</summary>
internal sealed record Application(int Seed, ImmutableSortedSet<Feature> On)
{
    public static Application Draw(int seed)
    {
        Random random = NewRandom(seed, stream: -1);
        return new(seed, [.. Features.All.Where(feature => random.NextDouble() < Features.ChanceOf(feature))]);
    }

    /// <summary>
    /// The numbers of <see cref="Random"/> are alike for neighbouring seeds, so the seed is hashed first.
    /// </summary>
    public static Random NewRandom(int seed, int stream) =>
        new((int)XxHash32.HashToUInt32(BitConverter.GetBytes(seed), stream));

    /// <summary>Reads the result of <see cref="ToString"/>.</summary>
    public static Application Parse(string text)
    {
        string[] parts = text.Split([':', ','], StringSplitOptions.RemoveEmptyEntries);
        return new(int.Parse(parts[0]), [.. parts.Skip(1).Select(Enum.Parse<Feature>)]);
    }

    public Application Without(Feature feature) => this with { On = On.Remove(feature) };

    public override string ToString() => $"{Seed}:{string.Join(',', On)}";
}

/// <summary>Draws among an application's features, and records which of them were used. Not thread-safe.</summary>
internal sealed class Switches(Application application, int stream)
{
    public Random Random { get; } = Application.NewRandom(application.Seed, stream);

    public HashSet<Feature> Used { get; } = [];

    public bool IsOn(Feature feature) => application.On.Contains(feature);

    /// <summary>Whether to use a feature now. The caller must then use it.</summary>
    public bool Draw(Feature feature, double chance = 0.5)
    {
        // The number is drawn in any case, so that switching a feature off changes few other decisions.
        bool isDrawn = Random.NextDouble() < chance && IsOn(feature);
        if (isDrawn) Used.Add(feature);
        return isDrawn;
    }

    /// <summary>Uses one of the features that are on, or else the first.</summary>
    public Feature DrawOne(Feature[] choices)
    {
        Feature[] on = Array.FindAll(choices, IsOn);
        int place = Random.Next(Math.Max(1, on.Length));
        Feature drawn = on is [] ? choices[0] : on[place];
        Used.Add(drawn);
        return drawn;
    }
}
