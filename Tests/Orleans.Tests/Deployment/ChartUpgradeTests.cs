using System.Text;
using k8s.Models;
using Orleans.Raft.Testing;
using static Orleans.Raft.Orleans.Tests.HelmChart;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Checks what the chart keeps, makes and refuses, given what the cluster has.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class ChartUpgradeTests : IDisposable
{
    private const string SecretFile = "OrleansRaftSecretFile", Certificate = "OrleansRaft__TlsCert";
    private const string Application = "application.enabled=true,image.tag=one";
    private const string Backups = "backup.to=s3://bucket/shop";

    private readonly ChartRelease _release = new();

    public void Dispose() => _release.Dispose();

    [ProgramFact("helm")]
    public async Task An_install_makes_a_secret_and_tokens_that_no_upgrade_or_rollback_replaces()
    {
        await _release.ApplyAsync();
        Assert.Equal(["shop-secret", "shop-tokens"], _release.Secrets.Keys.Order(StringComparer.Ordinal));
        // A hook is in no revision's manifest.
        Assert.All(_release.Secrets.Values,
            one => Assert.Equal("pre-install,pre-upgrade", one.GetAnnotation("helm.sh/hook")));
        Assert.Matches("^[A-Za-z0-9]{48}$", TextOf("shop-secret", "secret"));
        string admin = TextOf("shop-tokens", "admin"), data = TextOf("shop-tokens", "data");
        Assert.All([admin, data], token => Assert.Matches("^ort1_[A-Za-z0-9]{48}$", token));
        Assert.NotEqual(admin, data);
        Dictionary<string, string> first = _release.Settings;
        Assert.Empty(
            new[] { SecretFile, "OrleansRaft__AdminTokenFile", "OrleansRaft__DataTokenFile" }.Except(first.Keys));
        Assert.DoesNotContain(Certificate, first.Keys);

        Assert.Empty((await _release.ApplyAsync()).OfType<V1Secret>());
        Assert.Equal(first, _release.Settings);

        string TextOf(string secret, string key) => Encoding.ASCII.GetString(_release.Secrets[secret].Data[key]);
    }

    [ProgramFact("helm")]
    public async Task Helm_makes_no_secret_if_it_cannot_see_the_cluster()
    {
        object[] chart = await RenderAsync(Image);
        Assert.Empty(chart.OfType<V1Secret>());
        Assert.Equal(["orleans-raft-secret"], chart.OfType<V1StatefulSet>().Single().Spec.Template.Spec.Volumes
            .Select(volume => volume.Secret?.SecretName).OfType<string>());
    }

    [ProgramFact("helm")]
    public async Task A_running_cluster_never_gets_a_generated_secret_in_place_of_its_own()
    {
        await _release.ApplyAsync("secretName=mine");
        Assert.DoesNotContain("shop-secret", _release.Secrets.Keys);
        await _release.AssertRefusedAsync(Image, "Set secretName=mine");

        _release.Silos = null;
        await _release.ApplyAsync();
        _release.Secrets.Remove("shop-secret");
        await _release.AssertRefusedAsync(Image, "shop-secret is missing");
        // After an install with --no-hooks, no pod has started.
        _release.Silos!.Status.ReadyReplicas = null;
        await _release.ApplyAsync();
        Assert.Contains("shop-secret", _release.Secrets.Keys);
    }

    [ProgramFact("helm")]
    public async Task A_release_of_0_7_0_gets_the_secret_first_and_drops_its_certificates_only_later()
    {
        // The second is what --reuse-values hands on.
        foreach (string values in new[] { Image, "tls.source=generated", Application })
        {
            await InstallReleasedAsync(values);
            Dictionary<string, string> released = _release.Settings;
            await _release.AssertRefusedAsync($"{values},tls.source=none", "only when every silo has");

            await _release.ApplyAsync(values);
            Assert.Equal([SecretFile], _release.Settings.Except(released).Select(one => one.Key));
            Assert.Empty(released.Except(_release.Settings));
            await _release.AssertRefusedAsync($"{values},tls.siloName=other", "tls.siloName cannot be changed");
            _release.Silos!.Status.UpdatedReplicas = 2;
            await _release.AssertRefusedAsync($"{values},tls.source=none", "only when every silo has");

            _release.Silos.Status.UpdatedReplicas = 3;
            await _release.ApplyAsync($"{values},tls.source=none");
            await _release.ApplyAsync(values);
            Assert.Single(_release.Settings.Keys, key => key.EndsWith("SecretFile", StringComparison.Ordinal));
            Assert.DoesNotContain(Certificate, _release.Settings.Keys);
        }
    }

    [ProgramFact("helm")]
    public async Task Silos_that_still_run_0_7_0_with_this_chart_keep_their_certificates()
    {
        await InstallReleasedAsync(Image);
        await _release.ApplyAsync("image.tag=0.7.0");
        await _release.AssertRefusedAsync("tls.source=none", "also changes the image");
        await _release.ApplyAsync();
        await _release.ApplyAsync("tls.source=none");
        Assert.DoesNotContain(Certificate, _release.Settings.Keys);
    }

    [ProgramFact("helm")]
    public async Task The_advice_to_delete_the_StatefulSet_comes_only_after_all_other_checks()
    {
        const string Certificates = "tls.source=secret,tls.secretName=mine", Larger = "storage.size=20Gi";
        await _release.ApplyAsync($"{Certificates},{Backups}");
        await _release.AssertRefusedAsync($"{Larger},{Backups}", "would drop the certificates");
        await _release.AssertRefusedAsync($"{Larger},{Certificates}", "would end the backups");
        await _release.AssertRefusedAsync($"{Larger},{Certificates},{Backups}", "--cascade=orphan");
    }

    [ProgramFact("helm")]
    public async Task Values_that_name_the_generated_certificates_keep_them_if_Helm_cannot_see_the_cluster()
    {
        object[] chart = await RenderAsync($"{Image},tls.source=generated");
        Assert.Contains(chart.OfType<V1StatefulSet>().Single().Spec.Template.Spec.Containers[0].Env,
            variable => variable.Name == Certificate);
    }

    [ProgramFact("helm")]
    public async Task A_StatefulSet_that_is_created_anew_keeps_the_certificates_of_0_7_0()
    {
        await InstallReleasedAsync(Image);
        _release.Silos = null;
        await _release.ApplyAsync("image.tag=0.7.0");
        Assert.Contains(Certificate, _release.Settings.Keys);
    }

    [ProgramFact("helm")]
    public async Task A_teams_own_certificates_go_only_if_a_value_says_so()
    {
        await _release.ApplyAsync("tls.source=secret,tls.secretName=mine");
        await _release.AssertRefusedAsync(Image, "would drop the certificates in the Secret mine");
        await _release.ApplyAsync("tls.source=cert-manager");
        AddSecret("shop-tls").SetAnnotation("cert-manager.io/certificate-name", "shop-tls");
        await _release.AssertRefusedAsync(Image, "would drop the certificates in the Secret shop-tls");
    }

    [ProgramFact("helm")]
    public async Task An_image_of_0_7_0_cannot_run_open_in_a_new_release()
    {
        await _release.AssertRefusedAsync("image.tag=0.7.0", "would be open");
        // An application of 0.7.0 refuses this key.
        await _release.ApplyAsync(Application);
        Assert.Equal(["OrleansRaft__SecretFile"], _release.Settings.Keys.Where(key => key.Contains("Secret")));
        // A silo that starts on a directory of 0.7.0 asks for the other name.
        await _release.ApplyAsync(
            $"{Application},env[0].name={SecretFile},env[0].value=/etc/orleans-raft/secret/secret");
        Assert.Equal([SecretFile], _release.Settings.Keys.Where(key => key.Contains("Secret")));
    }

    [ProgramFact("helm")]
    public async Task The_dashboard_speaks_HTTPS_only_with_certificates()
    {
        (string, string, int)[] cases = [("", "http", 8081), ("cert-manager", "https", 8443)];
        foreach ((string source, string scheme, int port) in cases)
        {
            object[] chart = await _release.ApplyAsync($"tls.source={source},page.enabled=true,ingress.enabled=true,"
                + "ingress.hosts[0].host=raft.example,ingress.hosts[0].paths[0].path=/");
            Assert.Equal($"{port}", _release.Settings["OrleansRaft__Http"]);
            Assert.Equal(port, _release.Silos!.Spec.Template.Spec.Containers[0].Ports[^1].ContainerPort);
            Assert.Equal($"{port}", chart.OfType<V1NetworkPolicy>().Single().Spec.Ingress[1].Ports[^1].Port.Value);
            Assert.Equal(scheme, chart.OfType<V1Service>().Single(one => one.Name() == "shop-page").Spec.Ports[0].Name);
            Assert.Equal(scheme,
                chart.OfType<V1Ingress>().Single().Spec.Rules[0].Http.Paths[0].Backend.Service.Port.Name);
        }
    }

    [ProgramFact("helm")]
    public async Task Backups_end_only_if_a_value_says_so()
    {
        const string AsVariable = "env[0].name=ORLEANSRAFT__BACKUP__TO,env[0].value=s3://bucket/shop";
        foreach (string values in new[] { Backups, AsVariable })
        {
            await _release.ApplyAsync(values);
            Assert.DoesNotContain("bucket", await _release.AssertRefusedAsync("silos=4", "would end the backups"));
            await _release.ApplyAsync("backup.to=s3://other");
            await _release.ApplyAsync("backup.to=none,backup.continuous=true");
            Assert.DoesNotContain(_release.Settings.Keys, key => key.Contains("Backup"));
            await _release.ApplyAsync();
        }
    }

    [ProgramFact("helm")]
    public async Task Backups_stay_continuous_and_encrypted_unless_a_value_says_otherwise()
    {
        await _release.ApplyAsync($"{Backups},backup.continuous=true,backup.keySecretName=key");
        await _release.AssertRefusedAsync($"{Backups},backup.keySecretName=key", "would end the continuous backup");
        await _release.AssertRefusedAsync($"{Backups},backup.continuous=true", "without encryption");
        await _release.ApplyAsync($"{Backups},backup.continuous=false,backup.keySecretName=none");
        Assert.Equal(["OrleansRaft__Backup__Every", "OrleansRaft__Backup__Keep", "OrleansRaft__Backup__To"],
            _release.Settings.Keys.Where(key => key.Contains("Backup")));
    }

    [ProgramFact("helm")]
    public async Task Silos_are_removed_one_at_a_time()
    {
        foreach (int silos in new[] { 5, 4, 7, 0, 5 }) await _release.ApplyAsync($"silos={silos}");
        await _release.AssertRefusedAsync("silos=3", "set silos=4");
    }

    /// <summary>Such an upgrade could delete the generated secrets, which were in the old manifest.</summary>
    [ProgramFact("helm")]
    public async Task A_release_whose_chart_is_too_old_is_refused_with_the_step_to_take()
    {
        await _release.ApplyAsync();
        _release.Silos!.Metadata.Annotations = null;
        await _release.AssertRefusedAsync(Image, "the chart and the silos of 0.7.0 first, and then to 0.8.0");
    }

    /// <summary>The chart of 0.7.0 made pods with certificates, and without the secret.</summary>
    private async Task InstallReleasedAsync(string values)
    {
        _release.Silos = null;
        _release.Secrets.Clear();
        await _release.ApplyAsync($"{values},tls.source=secret,tls.secretName=shop-tls");
        AddSecret("shop-tls");
        _release.Secrets.Remove("shop-secret");
        V1PodSpec pod = _release.Silos!.Spec.Template.Spec;
        pod.Volumes.Remove(pod.Volumes.Single(volume => volume.Secret?.SecretName == "shop-secret"));
        pod.Containers[0].Env.Remove(pod.Containers[0].Env.Single(variable => variable.Name == SecretFile));
    }

    private V1Secret AddSecret(string name) =>
        _release.Secrets[name] = new V1Secret { Metadata = new() { Name = name } };
}
