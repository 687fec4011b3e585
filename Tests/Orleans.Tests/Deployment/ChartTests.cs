using k8s;
using k8s.Models;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;
using Orleans.Raft.Testing;
using static Orleans.Raft.Orleans.Tests.HelmChart;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Checks what Helm makes of deploy/helm. Tests/Kubernetes runs it.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class ChartTests
{
    private const string Shared = "silos=7,copies=5,tls.source=cert-manager,tls.optionalClientCert=true,tokens.data=true,"
        + "backup.to=s3://bucket/shop,backup.continuous=true,backup.credentialsSecretName=cloud,backup.claimName=share,"
        + "standby.follow=/backups/shop,podMonitor.enabled=true,alerts.enabled=true,zones.required=true,zones.fromPodLabel=true,"
        + "storage.className=fast,serviceAccountName=shop,image.pullSecrets={registry},nodeSelector.disk=fast";

    [Fact]
    public void The_chart_has_this_version_and_the_shipped_alerts()
    {
        string version = typeof(SiloRun).Assembly.GetName().Version!.ToString(3);
        Assert.Empty(new[] { $"version: {version}",
            $"appVersion: {version}" }.Except(File.ReadLines($"{Folder}/Chart.yaml")));
        Assert.Equal(File.ReadAllText(PathOf("monitoring/alerts.yml")), File.ReadAllText($"{Folder}/files/alerts.yml"));
    }

    [ProgramFact("helm")]
    public async Task The_plain_manifests_agree_with_the_chart()
    {
        object[] chart = await RenderAsync(Image);
        V1StatefulSetSpec silos = chart.OfType<V1StatefulSet>().Single().Spec;
        silos.Template.Spec.Containers[0].ImagePullPolicy = null;
        object[] plain = [.. new[] { "statefulset", "services", "disruption-budget" }
            .SelectMany(file => KubernetesYaml.LoadAllFromString(File.ReadAllText(PathOf($"kubernetes/{file}.yaml"))))];
        // This selector guards the certificates of the plain manifests. The chart has its checks for that.
        plain.OfType<V1StatefulSet>().Single().Spec.Selector.MatchExpressions = null;
        Assert.Equal(Describe(plain), Describe(chart.Where(one => one is not V1NetworkPolicy)));

        static string Describe(IEnumerable<object> objects) => string.Concat(objects.Select(one =>
        {
            V1ObjectMeta metadata = ((IMetadata<V1ObjectMeta>)one).Metadata;
            (metadata.Labels, metadata.Annotations) = (null, null);
            return string.Join('\n', KubernetesYaml.Serialize(one).Split('\n')
                .Where(line => !line.Contains("orleans-raft/cluster", StringComparison.Ordinal)));
        }).Order(StringComparer.Ordinal));
    }

    [ProgramFact("helm")]
    public async Task The_patch_of_the_plain_manifests_adds_what_the_chart_adds_for_certificates()
    {
        V1PodSpec chart = (await RenderAsync($"{Image},tls.source=cert-manager"))
            .OfType<V1StatefulSet>().Single().Spec.Template.Spec;
        Assert.Equal(Describe(chart), Describe(Load("statefulset"), Load("certificates")));

        static V1PodSpec Load(string file) => KubernetesYaml.Deserialize<V1StatefulSet>(
            File.ReadAllText(PathOf($"kubernetes/{file}.yaml")), strict: true).Spec.Template.Spec;

        static IEnumerable<string> Describe(params V1PodSpec[] pods) => pods
            .SelectMany(pod => (object[])[.. pod.Volumes, .. pod.Containers[0].Env, .. pod.Containers[0].VolumeMounts])
            .Select(part => KubernetesYaml.Serialize(part)).Order(StringComparer.Ordinal);
    }

    [ProgramFact("helm")]
    public async Task Only_silos_reach_the_silo_port()
    {
        object[] chart = await RenderAsync(Image);
        V1NetworkPolicySpec policy = chart.OfType<V1NetworkPolicy>().Single().Spec;
        Assert.Empty(policy.PodSelector.MatchLabels.Except(chart.OfType<V1StatefulSet>().Single().Spec.Template.Metadata.Labels));
        V1NetworkPolicyIngressRule toSiloPort =
            Assert.Single(policy.Ingress, rule => rule.Ports?.Any(port => port.Port.Value == "11111") != false);
        Assert.Equal(policy.PodSelector.MatchLabels, Assert.Single(toSiloPort.FromProperty).PodSelector.MatchLabels);
    }

    [ProgramFact("helm")]
    public async Task The_Silo_program_accepts_what_the_values_set()
    {
        const string Values = $"{Image},{Shared},page.enabled=true";
        Assert.Equal(0, (await HelmAsync("lint", "--strict", Folder, "--set", Values)).Code);
        IConfiguration configuration = ConfigurationOf((await RenderAsync(Values)).OfType<V1StatefulSet>().Single().Spec.Template);
        SiloSettings settings = SiloSettings.Read(configuration, out IReadOnlyList<string> problems)
            ?? throw new InvalidOperationException(string.Join(' ', problems));
        Assert.Equal((5, 8443), (settings.Formation.Nodes.Count, settings.Own.Http));
        Assert.True(BackupServices.SettingsOf(settings.Shared) is
            { To: "s3://bucket/shop", Follow: "/backups/shop", Continuous: not null });
    }

    [ProgramFact("helm")]
    public async Task An_application_accepts_what_the_values_set()
    {
        object[] chart = await RenderAsync($"{Image},{Shared},image.tag=one,application.enabled=true,application.otherSilos=2");
        V1PodTemplateSpec storing = chart.OfType<V1StatefulSet>().Single().Spec.Template;
        V1PodTemplateSpec other = chart.OfType<V1Deployment>().Single().Spec.Template;
        Assert.True(OptionsOf(storing) is { StoresData: true, DataDirectory: "/data", Replicas: 5, Backup.Continuous: true });
        Assert.False(OptionsOf(other).StoresData);
        Assert.Equal(["orleans-raft-web"], chart.OfType<V1Service>()
            .Where(service => !service.Spec.Selector.Except(other.Metadata.Labels).Any()).Select(service => service.Name()));

        static OrleansRaftSiloOptions OptionsOf(V1PodTemplateSpec pod)
        {
            var options = new OrleansRaftSiloOptions();
            new SiloOptionsReader(ConfigurationOf(pod)).Configure(options);
            Assert.Empty(options.Validate());
            return options;
        }
    }

    [ProgramFact("helm")]
    public async Task Mistakes_in_the_values_are_refused()
    {
        (string Values, string Reason)[] mistakes =
        [
            ("image.repository=", "repository"), ("replicas=5", "replicas"), ("backup.too=x", "too"), ("copies=2", "copies"),
            ("silos=2", "at least copies"), ("tls.secretName=mine", "need each other"), ("backup.to=/tmp/b", "backup.claimName"),
            ("tls.optionalClientCert=true", "needs tokens.data"), ("application.enabled=true", "needs image.tag"),
            ("image.repository=shop:1.0", "repository"), ("env[0].name=OrleansRaft__Groups,env[0].value=6", "value"),
        ];
        foreach ((string values, string reason) in mistakes)
        {
            (int code, _, string errors) = await HelmAsync("template", "shop", Folder, "--set", $"{Image},{values}");
            Assert.True(code != 0 && errors.Contains(reason, StringComparison.Ordinal), $"{values}: {errors}");
        }
    }

    /// <summary>The pod's settings, without those that name the files of its secrets.</summary>
    private static IConfiguration ConfigurationOf(V1PodTemplateSpec pod) => new ConfigurationBuilder().AddInMemoryCollection(
        from variable in pod.Spec.Containers[0].Env
        where variable.Name != "OrleansRaftSecretFile"
        where !SecuritySettings.All.Any(setting => !setting.IsSecret && variable.Name == $"OrleansRaft__{setting.Key}")
        let value = variable.Value ?? (variable.Name.EndsWith("Address", StringComparison.Ordinal) ? "127.0.0.1" : "orleans-raft-0")
        select KeyValuePair.Create(variable.Name.Replace("__", ":"), (string?)value.Replace("$(DOMAIN)", "example"))).Build();
}
