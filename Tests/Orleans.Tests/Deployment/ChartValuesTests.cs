using k8s;
using k8s.Models;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;
using static Orleans.Raft.Orleans.Tests.HelmChart;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Checks the chart's names, and the values with which a team fits it to its platform.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class ChartValuesTests : IDisposable
{
    private const string Digest = "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

    private readonly DirectoryInfo _work = Directory.CreateTempSubdirectory("chart-");

    public void Dispose() => _work.Delete(recursive: true);

    [ProgramFact("helm")]
    public async Task A_release_keeps_the_names_and_the_selector_of_0_6_0()
    {
        // A chart that only wraps ours could be installed under its own name.
        string wrapper = await CreateParentAsync();
        Directory.Delete($"{wrapper}/templates", recursive: true);
        foreach (object[] chart in new[]
        {
            await RenderAsync("shop", Folder, "--set", Image),
            await RenderAsync("shop", wrapper, "--set", $"orleans-raft.{Image}"),
        })
        {
            Assert.Equal(["shop", "shop-silos"],
                chart.Select(NameOf).Distinct().Order(StringComparer.Ordinal));
            Assert.Equal(KeyValuePair.Create("app.kubernetes.io/name", "shop"),
                Assert.Single(chart.OfType<V1StatefulSet>().Single().Spec.Selector.MatchLabels));
            Dictionary<string, string> released = new()
            {
                ["app.kubernetes.io/name"] = "shop",
                ["orleans-raft/cluster"] = "shop",
            };
            Assert.All(SelectorsOf(chart), selector => Assert.Equal(released, selector));
        }
    }

    [ProgramFact("helm")]
    public async Task As_a_dependency_the_chart_shares_no_name_and_no_pod_with_the_application()
    {
        string parent = await CreateParentAsync();
        foreach (string release in new[] { "shop", "shop-staging", "live" })
        {
            object[] all =
                await RenderAsync(release, parent, "--set", $"orleans-raft.{Image},orleans-raft.enabled=true");
            Assert.Distinct(all.Select(one => (one.GetType(), NameOf(one))));
            IDictionary<string, string> application = all.OfType<V1Deployment>().Single().Spec.Template.Metadata.Labels;
            V1StatefulSet silos = all.OfType<V1StatefulSet>().Single();
            Assert.Equal(release, silos.Name());
            Assert.All(SelectorsOf(all).Append(silos.Spec.Selector.MatchLabels),
                selector => Assert.NotEmpty(selector.Except(application)));
            Assert.NotEmpty(all.OfType<V1Service>().Single(service => service.Spec.ClusterIP is null).Spec.Selector
                .Except(silos.Spec.Template.Metadata.Labels));
        }
    }

    [ProgramFact("helm")]
    public async Task Another_name_reaches_every_object_and_the_seeds()
    {
        foreach (string name in new[] { "nameOverride=store", "fullnameOverride=shop-store" })
        {
            object[] chart = await RenderAsync("shop", Folder, "--set", $"{Image},page.enabled=true,{name}");
            Assert.All(chart, one => Assert.StartsWith("shop-store", NameOf(one), StringComparison.Ordinal));
            Assert.StartsWith("shop-store-0.", VariablesOf(chart)["OrleansRaft__Seeds"], StringComparison.Ordinal);
            Assert.StartsWith("shop-store-silos.", VariablesOf(chart)["DOMAIN"], StringComparison.Ordinal);
        }
    }

    /// <summary><c>helm upgrade --reuse-values</c> takes the defaults of the installed chart.</summary>
    [ProgramFact("helm")]
    public async Task The_defaults_of_0_6_0_give_the_same_objects_as_those_of_this_chart()
    {
        CopyTo(_work.FullName);
        File.Copy(FileBesideTests("values-0.6.0.yaml"), $"{_work}/values.yaml", overwrite: true);
        foreach (string values in new[] { "page.enabled=true", "application.enabled=true,application.otherSilos=1" })
        {
            string[] options = ["--no-hooks", "--set", $"{Image},image.tag=one,{values}"];
            Assert.Equal((await RenderAsync("shop", Folder, options)).Select(KubernetesYaml.Serialize),
                (await RenderAsync("shop", _work.FullName, options)).Select(KubernetesYaml.Serialize));
        }
    }

    [ProgramFact("helm")]
    public async Task A_variable_of_env_replaces_the_charts_own_and_leaves_the_seeds_alone()
    {
        Dictionary<string, string> variables = VariablesOf(await RenderAsync("shop", Folder, "--namespace", "live",
            "--set", $"{Image},tls.source=cert-manager,env[0].name=ORLEANSRAFT__TLSSILONAMES,env[0].value=next",
            "--set", "env[1].name=DOMAIN,env[1].value=shop.example,env[2].name=NAMESPACE,env[2].value=mine"));
        Assert.Equal(("next", "shop.example"), (variables["OrleansRaft__TlsSiloNames"], variables["DOMAIN"]));
        Assert.Equal("shop-0.shop-silos.live.svc.cluster.local", variables["OrleansRaft__Seeds"].Split(',')[0]);
    }

    [ProgramFact("helm")]
    public async Task An_image_is_pinned_by_its_digest()
    {
        (string Values, string Image)[] cases =
        [
            ($"image.repository=host:5000/silo@{Digest}", $"host:5000/silo@{Digest}"),
            ($"image.repository=silo:1.0@{Digest}", $"silo:1.0@{Digest}"),
            ($"image.repository=silo,image.digest={Digest}", $"silo@{Digest}"),
            ($"image.repository=silo,image.tag=one,image.digest={Digest}", $"silo:one@{Digest}"),
        ];
        foreach ((string values, string image) in cases)
            Assert.Equal(image, PodOf(await RenderAsync(values)).Containers[0].Image);
    }

    [ProgramFact("helm")]
    public async Task Additions_reach_the_pod_and_keep_the_charts_own_rules()
    {
        object[] chart = await RenderAsync("shop", Folder, "--values", FileBesideTests("all-values.yaml"));
        V1PodSpec pod = PodOf(chart);
        Assert.True(pod is { PriorityClassName: "stores", TerminationGracePeriodSeconds: 120, InitContainers: [_] });
        Assert.True(pod is { ServiceAccountName: "shop-silos", AutomountServiceAccountToken: true });
        Assert.True(pod.SecurityContext is { RunAsUser: null, RunAsGroup: null, FsGroup: null, RunAsNonRoot: false });
        Assert.Equal("RuntimeDefault", pod.SecurityContext.SeccompProfile.Type);
        Assert.True(pod.Containers is [{ EnvFrom: [_], VolumeMounts: [.., { Name: "settings" }] }, { Name: "logs" }]);
        Assert.True(pod.Containers[0].SecurityContext is { ReadOnlyRootFilesystem: true, Capabilities.Drop: ["ALL"] });
        Assert.True(pod.Containers[0].StartupProbe is { FailureThreshold: 9, HttpGet.Path: "/health/live" });
        Assert.Equal(["kubernetes.io/hostname", "rack"], pod.Affinity.PodAntiAffinity
            .RequiredDuringSchedulingIgnoredDuringExecution.Select(term => term.TopologyKey));
        Assert.True(pod.TopologySpreadConstraints is [{ MaxSkew: 2, LabelSelector.MatchLabels.Count: 2 }]);

        Assert.Equal("backups", chart.OfType<V1ServiceAccount>().Single().GetAnnotation("role"));
        Assert.Equal("shop", chart.OfType<V1ConfigMap>().Single().Data["release"]);
        Assert.Null(chart.OfType<V1Deployment>().Single().Spec.Replicas);
        Assert.True(chart.OfType<V2HorizontalPodAutoscaler>().Single().Spec is { MinReplicas: 2, MaxReplicas: 4 });
        V1IngressServiceBackend backend =
            chart.OfType<V1Ingress>().Single().Spec.Rules[0].Http.Paths[0].Backend.Service;
        V1ServiceSpec web = chart.OfType<V1Service>().Single(service => service.Name() == backend.Name).Spec;
        Assert.Equal(("NodePort", backend.Port.Name), (web.Type, web.Ports.Single().Name));
        Assert.All(chart.Where(one => one is not V1ConfigMap).Cast<IMetadata<V1ObjectMeta>>(),
            one => Assert.Equal(("shop", "a: b"), (one.GetLabel("team"), one.GetAnnotation("owner"))));
    }

    [ProgramFact("helm")]
    public async Task Additions_that_would_break_the_pod_are_refused()
    {
        (string Values, string Reason)[] mistakes =
        [
            ("enabled=false", "condition"), ("fullnameOverride=Shop", "cannot be named"),
            ("image.digest=abc", "digest"), ($"image.repository=silo@{Digest},image.digest={Digest}", "digest already"),
            ("podLabels.orleans-raft/cluster=other", "selects its pods"), ("env[0].name=A,env[1].name=A", "A twice"),
            ("volumes[0].name=data", "data twice"), ("extraContainers[0].name=silo", "silo twice"),
            ("volumeMounts[0].name=tmp,volumeMounts[0].mountPath=/data", "/data twice"),
            ("terminationGracePeriodSeconds=30", "at least 90"),
            ("readinessProbe.successThreshold=1", "successThreshold"),
            ("ingress.enabled=true", "page.enabled"), ("application.autoscaling.enabled=true", "otherSilos"),
        ];
        foreach ((string values, string reason) in mistakes)
        {
            (int code, _, string errors) = await HelmAsync("template", "shop", Folder, "--set", $"{Image},{values}");
            Assert.True(code != 0 && errors.Contains(reason, StringComparison.Ordinal), $"{values}: {errors}");
        }
    }

    /// <summary>What <c>helm create shop</c> makes, with our chart as its dependency.</summary>
    private async Task<string> CreateParentAsync()
    {
        string parent = $"{_work}/shop";
        Assert.Equal(0, (await HelmAsync("create", parent)).Code);
        CopyTo($"{parent}/charts/orleans-raft");
        return parent;
    }

    /// <summary>The selectors of the silos that store data, except that of their StatefulSet.</summary>
    private static IDictionary<string, string>[] SelectorsOf(object[] chart) =>
    [
        .. chart.OfType<V1Service>().Where(one => one.Spec.ClusterIP == "None").Select(one => one.Spec.Selector),
        chart.OfType<V1PodDisruptionBudget>().Single().Spec.Selector.MatchLabels,
        PodOf(chart).Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0]
            .LabelSelector.MatchLabels,
        PodOf(chart).TopologySpreadConstraints[0].LabelSelector.MatchLabels,
    ];

    /// <summary>Throws if a name occurs twice.</summary>
    private static Dictionary<string, string> VariablesOf(object[] chart) =>
        PodOf(chart).Containers[0].Env
            .ToDictionary(one => one.Name, one => one.Value, StringComparer.OrdinalIgnoreCase);

    private static V1PodSpec PodOf(object[] chart) => chart.OfType<V1StatefulSet>().Single().Spec.Template.Spec;

    private static string NameOf(object one) => ((IMetadata<V1ObjectMeta>)one).Name();

    private static string FileBesideTests(string name) =>
        Path.Combine(ProgramFiles.Repository!, "Tests/Orleans.Tests/Deployment", name);
}
