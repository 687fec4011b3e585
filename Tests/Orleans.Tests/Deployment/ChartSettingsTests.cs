using System.Text.Json;
using System.Text.Json.Nodes;
using k8s.Models;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;
using Orleans.Raft.Testing;
using static Orleans.Raft.Orleans.Tests.HelmChart;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Whatever values the chart accepts, the silo's own checks must accept the pod's settings too.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class ChartSettingsTests : IDisposable
{
    private const string Secrets = "/etc/orleans-raft";

    private static readonly object[] s_times =
        ["1s", "0s", "00m", "007h", "3653d", "3654d", "87673h", "315619201s", "99999999999s", "5", "1.5h", "1w"];

    private static readonly object[] s_destinations =
    [
        "", "/backups", "/backups/a b", "/backups/../tmp", "/backups/a://b", "/data", "s3://b", "s3://b/a: 'b' #c",
        "s3:///shop", "s3://a b", "s3://b?", "s3://b?regoin=x", "s3://b?region=", "s3://b/p?region=x&region=y",
        "s3://b/p?region=eu-1&endpoint=http://minio:9000", "s3://b?endpoint=https%3A%2F%2Fminio%2F&region=x",
        "s3://b?endpoint=minio", "s3://b?endpoint=http://minio:65536", "s3://b?endpoint=http://a:b@minio",
        "s3://b?endpoint=http://a..b", "s3://b?account=a", "azure://c", "azure://c/p?account=shop",
        "azure://c?connection=MINE", "azure://c?account=a-b", "azure://c?account=a&connection=B", "azure://c?region=x",
    ];

    /// <summary>The values that become settings, each with right and wrong choices.</summary>
    private static readonly (string Path, object[] Choices)[] s_values =
    [
        ("copies", [1, 3, 5]), ("application.enabled", [true, false]), ("application.otherSilos", [0, 1]),
        ("page.enabled", [true, false]), ("zones.fromPodLabel", [true]), ("tokens.data", [true, false]),
        ("tls.optionalClientCert", [true, false]), ("tls.siloName", ["silo", "a.b", "a..b", "7", new string('a', 65)]),
        ("tls.source", ["", "none", "generated", "cert-manager"]), ("beginEmpty", ["empty-source"]),
        ("fullnameOverride", ["y", "null", "a-", new string('a', 52), new string('a', 53)]),
        ("clusterDomain", ["cluster.local.", "Corp.Example", "a b", ".local", "a,b", "a:1", "-a"]),
        ("backup.continuous", [true, false]), ("backup.keySecretName", ["key", "none"]), ("backup.every", s_times),
        ("backup.keep", [.. s_times, 1, 0, "0", 1_000_000, 2_147_483_648, "2147483648"]),
        ("backup.to", [.. s_destinations, "none"]),
        ("backup.restoreFrom", s_destinations[..8]), ("standby.follow", s_destinations[..8]),
    ];

    private readonly DirectoryInfo _work = Directory.CreateTempSubdirectory("chart-");
    private readonly ChartRelease _release = new();
    private readonly TestAuthority _authority = new();

    public void Dispose()
    {
        _work.Delete(recursive: true);
        _release.Dispose();
        _authority.Dispose();
    }

    [ProgramFact("helm")]
    public async Task Each_choice_is_refused_by_the_chart_or_accepted_by_the_silo()
    {
        foreach ((string path, object[] choices) in s_values)
        {
            int accepted = 0;
            foreach (object choice in choices)
                if (await IsAcceptedAsync([(path, choice)])) accepted++;
            Assert.True(accepted > 0, $"The chart accepts no choice of {path}.");
        }
        Assert.False(await IsAcceptedAsync([("backup.continuous", true), ("backup.keep", 5)]));
    }

    [ProgramFact("helm")]
    public async Task Each_combination_is_refused_by_the_chart_or_accepted_by_the_silo()
    {
        var random = new Random(Effort.Seed);
        // Each accepted choice stays, so that the values move far from the defaults.
        List<(string, object)> chosen = [];
        for (int attempt = 0; attempt < 100; attempt++)
        {
            (string path, object[] choices) = s_values[random.Next(s_values.Length)];
            chosen.Add((path, choices[random.Next(choices.Length)]));
            if (!await IsAcceptedAsync(chosen)) chosen.RemoveAt(chosen.Count - 1);
        }
        Assert.InRange(chosen.Count, 20, 100);
    }

    /// <summary>Fails if the chart accepts values whose settings the silo refuses.</summary>
    private async Task<bool> IsAcceptedAsync(IEnumerable<(string Path, object Choice)> chosen)
    {
        JsonNode values = JsonNode.Parse("""
            { "image": { "repository": "silo", "tag": "one" }, "silos": 5,
              "backup": { "to": "/backups", "claimName": "share" } }
            """)!;
        foreach ((string path, object choice) in chosen)
        {
            string[] names = path.Split('.');
            JsonNode parent = names.Length == 1 ? values : values[names[0]] ??= new JsonObject();
            parent[names[^1]] = JsonSerializer.SerializeToNode(choice);
        }
        await File.WriteAllTextAsync($"{_work}/values.json", values.ToJsonString());
        (int code, string output, string errors) = await _release.RenderAsync("--values", $"{_work}/values.json");
        if (code != 0)
        {
            Assert.Matches("execution error at|specifications of the schema", errors);
            return false;
        }

        object[] chart = Parse(output);
        V1StatefulSet silos = chart.OfType<V1StatefulSet>().Single();
        bool isApplication = (bool?)values["application"]?["enabled"] == true;
        foreach (V1PodSpec pod in chart.OfType<V1Deployment>().Select(one => one.Spec.Template.Spec)
            .Append(silos.Spec.Template.Spec))
        {
            MountSecrets(pod, chart);
            foreach (int ordinal in new[] { 0, 4 })
            {
                IReadOnlyList<string> problems =
                    ProblemsOf(ConfigurationOf(pod, $"{silos.Name()}-{ordinal}"), isApplication);
                Assert.True(problems.Count == 0, $"{values.ToJsonString()}: {string.Join(' ', problems)}");
            }
        }
        return true;
    }

    private static IReadOnlyList<string> ProblemsOf(IConfiguration configuration, bool isApplication)
    {
        if (!isApplication)
        {
            SiloSettings.Read(configuration, out IReadOnlyList<string> problems);
            return problems;
        }
        var options = new OrleansRaftSiloOptions();
        new SiloOptionsReader(configuration).Configure(options);
        return SecuritySettings.FindProblem(configuration.GetSection(SiloSettings.Section)) is { } problem
            ? [.. options.Validate(), problem]
            : options.Validate();
    }

    private void MountSecrets(V1PodSpec pod, object[] chart)
    {
        foreach (V1Volume volume in pod.Volumes.Where(volume => volume.Secret is not null))
        {
            string mount = pod.Containers[0].VolumeMounts.Single(one => one.Name == volume.Name).MountPath;
            DirectoryInfo folder = Directory.CreateDirectory(mount.Replace(Secrets, _work.FullName));
            IDictionary<string, byte[]> files = volume.Name switch
            {
                "tls" => IssueCertificate(pod),
                "backup-key" => new Dictionary<string, byte[]> { ["key"] = [.. Enumerable.Repeat((byte)'a', 64)] },
                _ => chart.OfType<V1Secret>().Single(secret => secret.Name() == volume.Secret.SecretName).Data,
            };
            foreach ((string name, byte[] content) in files) File.WriteAllBytes($"{folder}/{name}", content);
        }
    }

    /// <summary>Stands in for cert-manager.</summary>
    private Dictionary<string, byte[]> IssueCertificate(V1PodSpec pod)
    {
        OrleansRaftSiloSecurityOptions issued = _authority.Options(
            pod.Containers[0].Env.Single(variable => variable.Name == "OrleansRaft__TlsSiloNames").Value);
        return new()
        {
            ["ca.crt"] = File.ReadAllBytes(issued.TlsCa!),
            ["tls.crt"] = File.ReadAllBytes(issued.TlsCert!),
            ["tls.key"] = File.ReadAllBytes(issued.TlsKey!),
        };
    }

    /// <summary>The environment as the kubelet expands it.</summary>
    private IConfiguration ConfigurationOf(V1PodSpec pod, string podName)
    {
        Dictionary<string, string> variables = [];
        foreach (V1EnvVar variable in pod.Containers[0].Env)
        {
            string value = variable.Value ?? variable.ValueFrom.FieldRef.FieldPath switch
            {
                "metadata.name" => podName,
                "status.podIP" => "127.0.0.1",
                _ => "default",
            };
            variables.Add(variable.Name, variables.Aggregate(
                value.Replace(Secrets, _work.FullName), (text, known) => text.Replace($"$({known.Key})", known.Value)));
        }
        return new ConfigurationBuilder().AddInMemoryCollection(
            variables.Select(one => KeyValuePair.Create(one.Key.Replace("__", ":"), (string?)one.Value))).Build();
    }
}
