namespace Orleans.Raft.Extensions;

/// <summary>Where version 0.2.0 keeps states.</summary>
/// <remarks>The project Grains compiles this file too.</remarks>
internal static class OldStateKeys
{
    public const string Root = "~orleans/state/";
}
