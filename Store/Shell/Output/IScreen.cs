namespace Orleans.Raft.Shell;

/// <summary>A whole terminal, for a view that is drawn again and again. Disposing it restores what was there.</summary>
internal interface IScreen : IDisposable
{
    /// <summary>How many lines fit.</summary>
    int Height { get; }

    /// <summary>Replaces the view. Lines that are too long are cut.</summary>
    /// <param name="lines">Text without control characters.</param>
    void Draw(IReadOnlyList<string> lines);

    /// <summary>Waits until the user asks to leave the view.</summary>
    Task WaitForQuitAsync(CancellationToken cancellationToken);
}
