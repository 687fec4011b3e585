using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Orleans.Raft.States;

/// <summary>Tells apart the structs that are only equal, such as <c>0m</c> and <c>0.00m</c>.</summary>
internal static class StructValues
{
    /// <summary>Compares the bytes first. They may differ in their padding alone, so the fields decide then.</summary>
    public static bool AreSame<T>(T one, T other) =>
        BytesOf(ref one).SequenceEqual(BytesOf(ref other)) || HaveSameFields(one, other);

    /// <summary>The objects that the structs refer to need only be equal.</summary>
    public static bool HaveSameFields(object? one, object? other) => (one, other) switch
    {
        (double first, double second) => BitConverter.DoubleToInt64Bits(first) == BitConverter.DoubleToInt64Bits(second),
        (float first, float second) => BitConverter.SingleToInt32Bits(first) == BitConverter.SingleToInt32Bits(second),
        (ValueType, ValueType) when one.GetType() is { IsPrimitive: false } type && type == other.GetType() =>
            Array.TrueForAll(type.GetFields(StateContracts.Declared),
                field => HaveSameFields(field.GetValue(one), field.GetValue(other))),
        _ => Equals(one, other),
    };

    private static ReadOnlySpan<byte> BytesOf<T>(ref T value) =>
        MemoryMarshal.CreateReadOnlySpan(ref Unsafe.As<T, byte>(ref value), Unsafe.SizeOf<T>());
}
