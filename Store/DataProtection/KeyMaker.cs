using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Orleans.Raft.DataProtection;

/// <summary>Makes keys as the application has configured them.</summary>
internal interface IKeyMaker
{
    /// <summary>False if the application has turned off the automatic generation of keys.</summary>
    bool MayMakeKeys { get; }

    /// <summary>Makes a key and stores it.</summary>
    void MakeKey(DateTimeOffset activation);
}

/// <remarks>The services are resolved late, because they need the repository, which needs this class.</remarks>
internal sealed class KeyMaker(IServiceProvider services, TimeProvider time) : IKeyMaker
{
    public bool MayMakeKeys => Options.AutoGenerateKeys;

    private KeyManagementOptions Options => services.GetRequiredService<IOptions<KeyManagementOptions>>().Value;

    public void MakeKey(DateTimeOffset activation) =>
        services.GetRequiredService<IKeyManager>().CreateNewKey(activation, time.GetUtcNow() + Options.NewKeyLifetime);
}
