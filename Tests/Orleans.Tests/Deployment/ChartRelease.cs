using k8s;
using k8s.Models;
using static Orleans.Raft.Orleans.Tests.HelmChart;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// The release "shop" of a copy of the chart, which looks up the objects of this class in place of a cluster's.
/// Tests/Kubernetes has the real API server.
/// </summary>
internal sealed class ChartRelease : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chart-").FullName;

    public ChartRelease()
    {
        CopyTo(_folder);
        File.WriteAllText($"{_folder}/templates/_cluster.tpl", """
            {{- define "raft.statefulSets" }}{{ .Files.Get "silos.json" }}{{ end }}
            {{- define "raft.findSecret" }}
            {{- get ((first .).Files.Get "secrets.json" | fromJson) (last .) | default dict | toJson }}
            {{- end }}
            """);
    }

    public V1StatefulSet? Silos { get; set; }

    public Dictionary<string, V1Secret> Secrets { get; } = [];

    /// <summary>The variables of a silo.</summary>
    public Dictionary<string, string> Settings =>
        Silos!.Spec.Template.Spec.Containers[0].Env.ToDictionary(one => one.Name, one => one.Value);

    /// <summary>
    /// Installs or upgrades the release with only these values, as <c>--set</c> does. All pods get ready.
    /// </summary>
    public async Task<object[]> ApplyAsync(string values = Image)
    {
        (int code, string output, string errors) = await RenderAsync("--set", $"{Image},{values}");
        Assert.True(code == 0, $"{values}: {errors}");
        object[] objects = Parse(output);
        // A hook would replace a secret that exists, so that throws here.
        foreach (V1Secret secret in objects.OfType<V1Secret>()) Secrets.Add(secret.Name(), secret);
        Silos = objects.OfType<V1StatefulSet>().Single();
        int pods = Silos.Spec.Replicas!.Value;
        Silos.Status = new V1StatefulSetStatus { Replicas = pods, UpdatedReplicas = pods, ReadyReplicas = pods };
        return objects;
    }

    /// <returns>Helm's message.</returns>
    public async Task<string> AssertRefusedAsync(string values, string reason)
    {
        (int code, _, string errors) = await RenderAsync("--set", $"{Image},{values}");
        Assert.True(code != 0 && errors.Contains(reason, StringComparison.Ordinal), $"{values}: {errors}");
        return errors;
    }

    public async Task<(int Code, string Output, string Errors)> RenderAsync(params string[] options)
    {
        await File.WriteAllTextAsync($"{_folder}/silos.json",
            KubernetesJson.Serialize(new V1StatefulSetList { Items = Silos is null ? [] : [Silos] }));
        await File.WriteAllTextAsync($"{_folder}/secrets.json",
            KubernetesJson.Serialize(Secrets.ToDictionary(one => one.Key, one => one.Value.Metadata)));
        return await HelmAsync(["template", "shop", _folder, .. options]);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}
