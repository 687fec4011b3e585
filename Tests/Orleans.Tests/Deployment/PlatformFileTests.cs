using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Processes;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;
using Orleans.Raft.Testing;
using YamlDotNet.Core;
using k8s;
using k8s.Models;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Checks deploy/kubernetes and deploy/systemd. Tests/image runs their commands.</summary>
public sealed class PlatformFileTests
{
    /// <summary>
    /// The system's own systemd-analyze. A copy unpacked elsewhere would find neither its libraries nor the system's
    /// units.
    /// </summary>
    private const string Analyzer = "systemd-analyze";

    /// <summary>The name that 0.7.0 ignores, so that a rollback starts.</summary>
    private const string SecretFile = "OrleansRaftSecretFile";

    /// <summary>How long a silo may take to exit if --stop-within has its default value.</summary>
    private static readonly TimeSpan s_stop = SiloRun.LimitOfStop(new Grains.OrleansRaftOptions().StopWithin);

    private static V1StatefulSet Silos => Load<V1StatefulSet>("statefulset.yaml").Single();

    [Fact]
    public void A_misspelt_field_fails_the_schema() => Assert.ThrowsAny<YamlException>(() =>
        KubernetesYaml.LoadAllFromString(
            File.ReadAllText(PathOf("kubernetes/statefulset.yaml")).Replace("httpGet", "httpGot"), strict: true));

    [Fact]
    public void Services_and_the_disruption_budget_match_the_schema_and_select_the_silos()
    {
        V1PodTemplateSpec pod = Silos.Spec.Template;
        V1Service[] services = Load<V1Service>("services.yaml");
        V1PodDisruptionBudgetSpec budget = Load<V1PodDisruptionBudget>("disruption-budget.yaml").Single().Spec;
        Assert.All([Silos.Spec.Selector.MatchLabels, budget.Selector.MatchLabels,
            .. services.Select(service => service.Spec.Selector)], labels => Assert.Equal(pod.Metadata.Labels, labels));
        Assert.Equal("1", budget.MaxUnavailable.Value);
        Assert.Contains(Silos.Spec.ServiceName, services.Select(service => service.Name()));
        Assert.All(services, service => Assert.True(service.Spec.PublishNotReadyAddresses));
        Assert.All(services.SelectMany(service => service.Spec.Ports), port => Assert.Equal(port.Port,
            pod.Spec.Containers[0].Ports.Single(open => open.Name == port.TargetPort.Value).ContainerPort));
    }

    [Fact]
    public void Pods_keep_their_data_have_time_to_stop_and_do_not_wait_for_each_other()
    {
        V1StatefulSetSpec silos = Silos.Spec;
        V1Container silo = silos.Template.Spec.Containers.Single();
        RequireKnown(silo.Env.Select(variable => variable.Name).Except(["NAMESPACE", "DOMAIN"]));
        Assert.Equal(silo.Env.Single(variable => variable.Name == "OrleansRaft__Data").Value,
            silo.VolumeMounts.Single(mount => mount.Name == silos.VolumeClaimTemplates.Single().Name()).MountPath);
        Assert.True(silos.Template.Spec.TerminationGracePeriodSeconds > s_stop.TotalSeconds);
        Assert.Equal(silos.PodManagementPolicy == "Parallel" ? "/health/caught-up" : "/health/next",
            silo.ReadinessProbe.HttpGet.Path);
        Assert.Equal($"orleans-raft:{typeof(SiloRun).Assembly.GetName().Version!.ToString(3)}", silo.Image);
    }

    [Fact]
    public void Only_the_storing_silos_of_an_application_are_behind_the_name_of_the_seeds()
    {
        V1Service seeds = Load<V1Service>("application/services.yaml")[0];
        var storing = (V1StatefulSet)Load<object>("application/storing-silos.yaml")[0];
        object[] others = Load<object>("application/other-silos.yaml");
        var deployment = (V1Deployment)others[0];

        Assert.Equal(deployment.Name(), ((V2HorizontalPodAutoscaler)others[1]).Spec.ScaleTargetRef.Name);
        Assert.True(seeds.Spec.PublishNotReadyAddresses);
        Assert.Equal(storing.Spec.Template.Metadata.Labels, seeds.Spec.Selector);
        Assert.NotEmpty(seeds.Spec.Selector.Except(deployment.Spec.Template.Metadata.Labels));
        OrleansRaftSiloOptions first = OptionsOf(storing.Spec.Template), second = OptionsOf(deployment.Spec.Template);
        Assert.Equal((seeds.Name(), storing.Spec.Replicas, true), (first.Seeds, first.FirstSilos, first.StoresData));
        Assert.Equal(first.DataDirectory,
            storing.Spec.Template.Spec.Containers[0].VolumeMounts.Single(mount => mount.Name == "data").MountPath);
        Assert.Equal((seeds.Name(), false), (second.Seeds, second.StoresData));

        static OrleansRaftSiloOptions OptionsOf(V1PodTemplateSpec pod)
        {
            var options = new OrleansRaftSiloOptions();
            new SiloOptionsReader(new ConfigurationBuilder().AddInMemoryCollection(pod.Spec.Containers[0].Env
                .ToDictionary(variable => variable.Name.Replace("__", ":"), string? (variable) => variable.Value))
                .Build()).Configure(options);
            Assert.Empty(options.Validate());
            return options;
        }
    }

    /// <summary>Kubernetes 1.33 ignores minReadySeconds with Parallel, so only the probe can delay an update.</summary>
    [Theory]
    [InlineData("statefulset.yaml")]
    [InlineData("application/storing-silos.yaml")]
    public void A_pod_with_data_is_ready_only_after_ten_seconds_of_passed_probes(string file)
    {
        V1StatefulSetSpec silos = ((V1StatefulSet)Load<object>(file)[0]).Spec;
        V1Probe ready = silos.Template.Spec.Containers.Single().ReadinessProbe;
        Assert.Null(silos.MinReadySeconds);
        Assert.Equal(10, (ready.SuccessThreshold - 1) * ready.PeriodSeconds);
    }

    [Theory]
    [InlineData("statefulset.yaml")]
    [InlineData("application/storing-silos.yaml")]
    [InlineData("application/other-silos.yaml")]
    public void Pods_meet_the_restricted_level_of_Pod_Security(string file)
    {
        object owner = Load<object>(file)[0];
        V1PodSpec pod = ((owner as V1StatefulSet)?.Spec.Template ?? ((V1Deployment)owner).Spec.Template).Spec;
        V1Container silo = pod.Containers.Single();
        Assert.True(pod.SecurityContext is
            { RunAsNonRoot: true, RunAsUser: > 0, SeccompProfile.Type: "RuntimeDefault", Sysctls: null });
        Assert.True(silo.SecurityContext is
            { AllowPrivilegeEscalation: false, Privileged: null, Capabilities: { Drop: ["ALL"], Add: null } });
        Assert.True(pod is { HostNetwork: null, HostPID: null, HostIPC: null, InitContainers: null });
        Assert.All(silo.Ports, port => Assert.Null(port.HostPort));
        Assert.All(pod.Volumes ?? [], volume => Assert.True(volume.EmptyDir is not null || volume.Secret is not null));
    }

    [Theory]
    [InlineData("statefulset.yaml", "orleans-raft-secret")]
    [InlineData("application/storing-silos.yaml", "my-app-secret")]
    [InlineData("application/other-silos.yaml", "my-app-secret")]
    public void Pods_read_the_secret_from_a_file(string file, string secret)
    {
        object owner = Load<object>(file)[0];
        V1PodSpec pod = ((owner as V1StatefulSet)?.Spec.Template ?? ((V1Deployment)owner).Spec.Template).Spec;
        string volume = pod.Volumes.Single(one => one.Secret?.SecretName == secret).Name;
        Assert.Equal($"{pod.Containers[0].VolumeMounts.Single(mount => mount.Name == volume).MountPath}/secret",
            pod.Containers[0].Env.Single(variable => variable.Name == SecretFile).Value);
    }

    [Fact]
    public void The_systemd_unit_sets_the_secret_and_only_known_options()
    {
        string[] variables = [.. File.ReadLines(PathOf("systemd/silo.env"))
            .Where(line => line is [not '#', ..]).Select(line => line.Split('=')[0])];
        Assert.Contains(SecretFile, variables);
        RequireKnown(variables);
    }

    [ProgramFact(Analyzer), Trait(Tier.Name, Tier.All)]
    public async Task Systemd_accepts_the_unit_without_a_warning()
    {
        using var verify = ProgramProcess.Start(
            new ProcessStartInfo(Analyzer, ["verify", PathOf("systemd/orleans-raft.service")]));
        (int code, string output, string errors) = await verify.EndAsync();
        // The analyzer may also warn about other units on this machine.
        Assert.True(code == 0 && !(output + errors).Contains("orleans-raft.service"), output + errors);
    }

    /// <summary>A silo would ignore a variable that is not named after an option.</summary>
    private static void RequireKnown(IEnumerable<string> variables) => Assert.Empty(
        variables.Except([SecretFile, .. SiloSettings.All.Select(option => $"{SiloSettings.Section}__{option.Key}")]));

    private static T[] Load<T>(string file) =>
        [.. KubernetesYaml.LoadAllFromString(File.ReadAllText(PathOf($"kubernetes/{file}")), strict: true).Cast<T>()];

    private static string PathOf(string file) => Path.Combine(ProgramFiles.Repository!, "deploy", file);
}
