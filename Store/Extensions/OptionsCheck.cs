using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace Orleans.Raft.Extensions;

/// <summary>Registers options that are validated when the host starts.</summary>
internal static class OptionsCheck
{
    public static OptionsBuilder<T> AddCheckedOptions<T>(this IServiceCollection services, string name,
        Action<T>? configure, Func<T, IReadOnlyList<string>> validate) where T : class
    {
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<T>>(new Validator<T>(validate)));
        return services.AddOptions<T>(name).Configure(options => configure?.Invoke(options)).ValidateOnStart();
    }

    private sealed class Validator<T>(Func<T, IReadOnlyList<string>> validate) : IValidateOptions<T> where T : class
    {
        public ValidateOptionsResult Validate(string? name, T options)
        {
            string owner = string.IsNullOrEmpty(name) ? typeof(T).Name : $"{typeof(T).Name} '{name}'";
            return validate(options) is { Count: > 0 } problems
                ? ValidateOptionsResult.Fail(problems.Select(problem => $"{owner}: {problem}"))
                : ValidateOptionsResult.Success;
        }
    }
}
