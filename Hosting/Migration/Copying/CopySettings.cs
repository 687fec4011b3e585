using System.Data.Common;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>Makes a source whose SDK is in another package.</summary>
internal interface ISourceFactory
{
    /// <param name="name">The table or container; null for Orleans' default.</param>
    StateSource Create(string connectionString, string? name);
}

/// <summary>The background copy that the section <c>OrleansRaft:Copy:STORAGE</c> asks for.</summary>
/// <remarks>No message repeats a value, because a connection string may have been put under any key.</remarks>
internal sealed record CopySettings(string Path, StateSource Source, CopyOptions Options)
{
    private const string SourceKey = "Source", ConnectionKey = "ConnectionName", Azure = "Orleans.Raft.Migration.Azure";
    private const string GoneKey = "DiscardsGoneRows";

    private static readonly Kind[] s_kinds =
    [
        new("PostgreSql", null, "Npgsql.NpgsqlFactory, Npgsql"),
        new("SqlServer", null, "Microsoft.Data.SqlClient.SqlClientFactory, Microsoft.Data.SqlClient",
            "System.Data.SqlClient.SqlClientFactory, System.Data.SqlClient"),
        new("MySql", null, "MySqlConnector.MySqlConnectorFactory, MySqlConnector",
            "MySql.Data.MySqlClient.MySqlClientFactory, MySql.Data"),
        new("Redis", null, "Orleans.Raft.Migration.RedisFactory, Orleans.Raft.Migration.Redis"),
        new("AzureTable", "TableName", $"Orleans.Raft.Migration.TableFactory, {Azure}"),
        new("AzureBlob", "ContainerName", $"Orleans.Raft.Migration.BlobFactory, {Azure}"),
    ];

    /// <summary>Checks the settings and the connection string's form. It connects to nothing.</summary>
    /// <returns>Null if the storage has no such settings.</returns>
    /// <exception cref="OrleansConfigurationException">A setting is wrong, or a package is missing.</exception>
    public static CopySettings? Read(IConfiguration configuration, string storage)
    {
        IConfigurationSection section = configuration.GetSection($"{CopySection.Path}:{storage}");
        if (!CopySection.IsSet(section)) return null;
        Kind kind = Array.Find(s_kinds, one => one.Name.Equals(section[SourceKey], StringComparison.OrdinalIgnoreCase))
            ?? throw Refuse(section, SourceKey, $"must be one of {string.Join(", ", s_kinds.Select(one => one.Name))}");
        string[] keys = [SourceKey, ConnectionKey, nameof(CopyOptions.TrustsSource), GoneKey, nameof(CopyOptions.Parallelism),
            .. kind.NameKey is { } nameKey ? [nameKey] : Array.Empty<string>()];
        if (section.GetChildren().FirstOrDefault(setting => CopySection.IsSet(setting)
            && !keys.Contains(setting.Key, StringComparer.OrdinalIgnoreCase)) is { } unknown)
            throw Refuse(section, unknown.Key, $"is not a setting; the source {kind.Name} takes {string.Join(", ", keys)}");
        CopyOptions options = OptionsOf(section);
        return new(section.Path, SourceOf(section, kind, ConnectionOf(configuration, section)), options);
    }

    private static string ConnectionOf(IConfiguration configuration, IConfigurationSection section)
    {
        if (section[ConnectionKey] is { Length: > 0 } name && configuration.GetConnectionString(name) is { } connection
            && !string.IsNullOrWhiteSpace(connection)) return connection;
        string[] names = [.. configuration.GetSection("ConnectionStrings").GetChildren()
            .Where(one => !string.IsNullOrWhiteSpace(one.Value)).Select(one => one.Key)];
        throw Refuse(section, ConnectionKey, "must be the name of a connection string in the section ConnectionStrings, "
            + $"which has {(names is [] ? "none" : string.Join(", ", names))}");
    }

    private static CopyOptions OptionsOf(IConfigurationSection section)
    {
        int parallelism = new CopyOptions().Parallelism;
        if (section[nameof(CopyOptions.Parallelism)] is { Length: > 0 } number
            && !(int.TryParse(number, out parallelism) && parallelism is >= 1 and <= CopyOptions.MostParallelism))
            throw Refuse(section, nameof(CopyOptions.Parallelism), $"must be 1 to {CopyOptions.MostParallelism}");
        return new CopyOptions
        {
            TrustsSource = IsOn(nameof(CopyOptions.TrustsSource)),
            Parallelism = parallelism,
            Choose = IsOn(GoneKey) ? row => row.IsGone ? [] : null : null,
        };

        bool IsOn(string key) => section[key] is { Length: > 0 } flag
            && (bool.TryParse(flag, out bool isOn) ? isOn : throw Refuse(section, key, "must be true or false"));
    }

    private static StateSource SourceOf(IConfigurationSection section, Kind kind, string connection)
    {
        Type type = kind.Factories.Select(name => Type.GetType(name)).FirstOrDefault(found => found is not null)
            ?? throw Refuse(section, SourceKey,
                $"is {kind.Name}, which needs the package {kind.Factories[0].Split(", ")[1]}. Add it to the application");
        ISourceFactory factory = type.IsAssignableTo(typeof(ISourceFactory))
            ? (ISourceFactory)Activator.CreateInstance(type)!
            : new AdoNetFactory((DbProviderFactory)type.GetField("Instance")!.GetValue(null)!);
        try
        {
            return factory.Create(connection, kind.NameKey is { } key && section[key] is { Length: > 0 } name ? name : null);
        }
        catch (SystemException)
        {
            // The drivers' messages quote the string.
            throw Refuse(section, ConnectionKey, $"names a connection string that is not valid for {kind.Name}");
        }
    }

    private static OrleansConfigurationException Refuse(IConfigurationSection section, string key, string rule) =>
        new($"{section.Path}:{key} {rule}.");

    /// <param name="NameKey">The setting that names a table or a container, as in Orleans' provider.</param>
    /// <param name="Factories">The first of these types that the application has makes the source.</param>
    private sealed record Kind(string Name, string? NameKey, params string[] Factories);

    private sealed class AdoNetFactory(DbProviderFactory driver) : ISourceFactory
    {
        public StateSource Create(string connectionString, string? name)
        {
            // This parses the string, which a connection may put off until it opens.
            driver.CreateConnectionStringBuilder()!.ConnectionString = connectionString;
            return new ConnectingSource<DbDataSource>(
                nameof(AdoNetSource), () => Task.FromResult(driver.CreateDataSource(connectionString)), StateSource.AdoNet);
        }
    }
}
