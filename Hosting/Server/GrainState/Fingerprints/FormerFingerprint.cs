using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Server;

/// <summary>Hashes the method and the arguments of a named call as 0.8.0 did.</summary>
/// <remarks>
/// The receipts of 0.8.0 have only this hash, and its silos compare no other. It can differ for equal arguments, and be
/// equal for different ones, so a <see cref="CallFingerprint"/> decides wherever a receipt has one.
/// </remarks>
internal static class FormerFingerprint
{
    private static readonly FieldResolver s_fields = new();

    public static byte[] Of(IInvokable call, IServiceProvider services) =>
        Of(call.GetMethodName(), Enumerable.Range(0, call.GetArgumentCount()).Select(call.GetArgument), services);

    public static byte[] Of(string method, IEnumerable<object?> arguments, IServiceProvider services)
    {
        var settings = new JsonSerializerSettings
        {
            ContractResolver = s_fields,
            DefaultValueHandling = DefaultValueHandling.Ignore,
            ReferenceLoopHandling = ReferenceLoopHandling.Ignore,
            TypeNameHandling = TypeNameHandling.None,
            Converters =
                services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>()
                    .Value.JsonSerializerSettings.Converters,
        };
        string json = JsonConvert.SerializeObject(
            arguments.Where(one => one is not (CancellationToken or GrainCancellationToken)).Prepend(method), settings);
        return SHA256.HashData(Encoding.UTF8.GetBytes(json))[..16];
    }

    private sealed class FieldResolver : DefaultContractResolver
    {
        /// <summary>
        /// Two subclasses without fields are different arguments, so each object also has its class name.
        /// </summary>
        protected override IList<JsonProperty> CreateProperties(Type type, MemberSerialization memberSerialization) =>
        [
            new()
            {
                PropertyName = "$class", PropertyType = typeof(string), Readable = true,
                ValueProvider = new ClassName(),
            },
            .. MemberIds.FieldsOf(type).Where(field => !field.IsDefined(typeof(NonSerializedAttribute), inherit: false))
                .OrderBy(field => field.Name, StringComparer.Ordinal).Select(field => new JsonProperty
                {
                    PropertyName = $"{field.DeclaringType!.Name}.{MemberIds.NameOf(field)}",
                    PropertyType = field.FieldType,
                    Readable = true,
                    ValueProvider = new ReflectionValueProvider(field),
                }),
        ];
    }

    private sealed class ClassName : IValueProvider
    {
        public object GetValue(object target) => target.GetType().Name;

        public void SetValue(object target, object? value) => throw new NotSupportedException();
    }
}
