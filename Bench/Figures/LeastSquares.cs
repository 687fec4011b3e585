namespace Orleans.Raft.Bench;

internal static class LeastSquares
{
    private const int Sweeps = 20_000;

    /// <summary>The factors, none below zero, with which the counts give the sums with the least relative error.</summary>
    /// <remarks>It improves one factor at a time, which converges because the error is convex.</remarks>
    public static double[] FitNonNegative((double[] Counts, double Sum)[] equations)
    {
        double[][] rows = Array.ConvertAll(equations, equation => Array.ConvertAll(equation.Counts, count => count / equation.Sum));
        double[] factors = new double[rows[0].Length], errors = [.. rows.Select(_ => 1.0)];
        for (int step = 0; step < Sweeps * factors.Length; step++)
        {
            int column = step % factors.Length;
            (double along, double length) = (0, double.Epsilon);
            for (int i = 0; i < rows.Length; i++)
                (along, length) = (along + (rows[i][column] * errors[i]), length + (rows[i][column] * rows[i][column]));
            double change = Math.Max(along / length, -factors[column]);
            factors[column] += change;
            for (int i = 0; i < rows.Length; i++) errors[i] -= change * rows[i][column];
        }
        return factors;
    }
}
