namespace Orleans.Raft.Bench;

/// <summary>The same figure, measured several times.</summary>
internal sealed class Samples
{
    private readonly List<double> _values = [];

    public IReadOnlyList<double> Values => _values;

    public bool IsEmpty => _values.Count == 0;

    /// <summary>The middle value, or the mean of the two middle ones.</summary>
    /// <exception cref="InvalidOperationException">There is no value.</exception>
    public double Median
    {
        get
        {
            if (IsEmpty) throw new InvalidOperationException("Nothing was measured.");
            double[] sorted = [.. _values.Order()];
            int middle = sorted.Length / 2;
            return sorted.Length % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
        }
    }

    public double Min => _values.Min();

    public double Max => _values.Max();

    /// <summary>Collects the non-null values.</summary>
    public static Samples Of(IEnumerable<double?> values)
    {
        var samples = new Samples();
        samples._values.AddRange(values.OfType<double>());
        return samples;
    }

    public void Add(double value) => _values.Add(value);

    /// <summary>Divides each value by the other figure's value of the same run.</summary>
    public Samples DividedBy(Samples other)
    {
        var ratios = new Samples();
        foreach ((double own, double others) in _values.Zip(other._values)) ratios.Add(own / others);
        return ratios;
    }

    /// <summary>The median. If there are several values, the lowest and the highest follow in parentheses.</summary>
    public string ToString(string format) => IsEmpty ? "not measured"
        : _values.Count == 1 ? Median.ToString(format)
        : $"{Median.ToString(format)} ({Min.ToString(format)} - {Max.ToString(format)})";
}
