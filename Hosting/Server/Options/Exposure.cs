using System.Text.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>Whom a silo served without a credential. Its directory remembers that by these names.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<Exposure>))]
internal enum Exposure
{
    /// <summary>Its own account and root.</summary>
    Loopback,

    /// <summary>Everybody who reached it.</summary>
    Open,

    /// <summary>Nobody, but it had not learned yet whether its cluster is closed.</summary>
    Undecided,

    /// <summary>Like <see cref="Undecided"/>, after a run of 0.7.0, which did not store whether it used TLS.</summary>
    Unknown,

    Closed,
}

/// <summary>Keeps a silo's <see cref="Exposure"/> from one run to the next. Thread-safe.</summary>
internal interface IExposureMemory
{
    /// <summary>That of the last run; null if there was none.</summary>
    Exposure? LastExposure { get; }

    /// <summary>Since when only plain clients have kept the cluster open; null if that is not so.</summary>
    DateTimeOffset? ClosableSince { get; }

    /// <summary>Is stored with the first thing that this run stores, so that a new directory never lacks it.</summary>
    void Begin(Exposure exposure);

    /// <summary>Durable on return, if the silo keeps a directory.</summary>
    Task RememberAsync(Exposure exposure, DateTimeOffset? closableSince);
}
