using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Converts objects to and from JSON. Without options of the caller, an object either reads back with all its public
/// data, or is refused when it is written. <see cref="JsonContracts"/> has the rules for reading, and
/// <see cref="JsonComparison"/> checks each write.
/// </summary>
/// <remarks>Grains.Interfaces compiles the files named Json*, so they use nothing else of ours.</remarks>
internal static class JsonValues
{
    public const string NeedsReflection = "Without JsonSerializerOptions this call needs reflection, and throws in a "
        + "trimmed application. Pass the options of a generated JsonSerializerContext.";

    // JsonSerializer.IsReflectionEnabledByDefault is no test: it is false under `dotnet run app.cs`, too.
    private static readonly bool s_isTrimmed = Canary.IsTrimmed() || Canary.IsDotNetTrimmed();

    /// <param name="refusal">Makes the calling interface's exception for a bad argument, from its message.</param>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static byte[] Write<T>(T value, JsonSerializerOptions? json, Func<string, Exception> refusal)
    {
        if (json is not null) return JsonSerializer.SerializeToUtf8Bytes(value, json);
        RequireReflection();
        if (JsonComparison.FindLoss(value, typeof(T), out byte[] bytes) is not var (reason, path)) return bytes;
        string name = JsonShape.NameOf(typeof(T) == typeof(object) ? value!.GetType() : typeof(T));
        throw refusal($"{name}{path} would not read back from JSON; nothing was sent. {reason}");
    }

    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static T? Read<T>(ReadOnlySpan<byte> value, JsonSerializerOptions? json) =>
        json is null ? ReadWithoutOptions<T>(value, out _) : JsonSerializer.Deserialize<T>(value, json);

    /// <param name="value">The JSON.</param>
    /// <param name="used">The options that have read the value.</param>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static T? ReadWithoutOptions<T>(ReadOnlySpan<byte> value, out JsonSerializerOptions used)
    {
        RequireReflection();
        try
        {
            used = JsonContracts.ForReading(typeof(T));
            return JsonSerializer.Deserialize<T>(value, used);
        }
        catch (Exception failure) when (failure is NotSupportedException or InvalidOperationException)
        {
            // 0.6.0 skipped a member without a public setter, so its type may be one that cannot be created.
            used = JsonContracts.PublicSetters;
            return JsonSerializer.Deserialize<T>(value, used);
        }
    }

    private static void RequireReflection()
    {
        if (!s_isTrimmed) return;
        throw new InvalidOperationException("This application is trimmed, so a JSON call could lose members. Pass the "
            + "options of a generated JsonSerializerContext as the argument 'json', or turn off PublishTrimmed and "
            + "PublishAot.");
    }

    /// <summary>Detects trimming by things that nothing uses, which the trimmer therefore removes.</summary>
    private sealed class Canary
    {
        public int Unused { get; set; }

        [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "The trimmer should remove the property.")]
        public static bool IsTrimmed() => new object[] { new Canary() }.First().GetType().GetProperties().Length == 0;

        /// <summary>With <c>TrimMode=partial</c> this assembly stays whole, but tuples can lose members.</summary>
        [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The trimmer should remove the type.")]
        public static bool IsDotNetTrimmed() =>
            typeof(object).Assembly.GetType("System.Runtime.InteropServices.ComTypes.IRunningObjectTable") is null;
    }
}
