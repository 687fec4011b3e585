using System.Reflection;
using System.Runtime.Loader;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Raft.KeyValue;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>One build of an application, compiled with Orleans' generator, and its two serializers.</summary>
internal sealed class Release : TypeResolver
{
    private const string Prelude = """
        using System; using System.Collections.Generic; using System.Collections.Immutable;
        using Newtonsoft.Json; using Orleans; using Orleans.Raft.Grains.Interfaces;
        public static class Code
        {
            public static Func<Type, int, object> Draw;
            public static T New<T>(int seed) => (T)Draw(typeof(T), seed);
            public static bool IsDefault<T>(T value) => Equals(value, default(T));
            public static T Compute<T>(T value) => New<T>(IsDefault(value) ? 1 : 2);
            public static T Check<T>(T value) => IsDefault(value) ? throw new ArgumentException("It is missing.") : value;
            private static long s_ticks;
            public static long Clock() => ++s_ticks;
            public static void Disturb(object target)
            {
                foreach (var field in target.GetType().GetFields((System.Reflection.BindingFlags)54))
                    if ("ABab".Contains(field.Name.TrimStart('<', '_')[0]))
                        field.SetValue(target, Draw(field.FieldType, 7));
            }
            public static T Spoil<T>(T value)
            {
                if (value is System.Collections.IList { IsReadOnly: false } list) list.Clear();
                if (value is System.Collections.IDictionary pairs) pairs.Clear();
                if (value is not (null or ValueType or string)) value.GetType().GetField("A0")?.SetValue(value, null);
                return value;
            }
        }
        """;

    public static readonly MetadataReference[] References =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(path => Regex.IsMatch(Path.GetFileNameWithoutExtension(path),
                @"^(System\.(Private\.(CoreLib|Uri)|Runtime(\.Serialization\.Primitives)?|Memory"
                + @"|Collections.*|Net\.Primitives|Text\.Json)|Newtonsoft\.Json|Orleans\.Raft\.Grains\.Interfaces"
                + @"|Orleans\.Serialization(\.Abstractions)?|Microsoft\.Extensions\.(Options|DependencyInjection\.Abstractions))$"))
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];

    private readonly Assembly _assembly;
    private readonly IServiceProvider _services;

    /// <param name="name">Names the assembly and the service. All releases of an application have the same.</param>
    public Release(string name, IEnumerable<string> sources, IServiceProvider silo)
    {
        _assembly = Compile(name, Prelude + string.Concat(sources), References);
        ResolveType("Code").GetField("Draw")!
            .SetValue(null, (Type type, int seed) => new Values(new Random(seed), shares: false).Draw(type));
        Type manifest = typeof(IConfigureOptions<TypeManifestOptions>);
        _services = new ServiceCollection().AddSerializer().AddSingleton<TypeResolver>(this)
            .AddSingleton(manifest, _assembly.GetTypes().Single(manifest.IsAssignableFrom))
            .Configure<TypeManifestOptions>(options => options.AllowAllTypes = true)
            .AddSingleton(silo.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>())
            .AddSingleton(Extensions.ProviderRuntime.System)
            .AddSingleton(silo.GetRequiredService<IKeyValueStore>()).BuildServiceProvider();
        Binary = _services.GetRequiredService<Serializer>();
        Silo = NewSilo();
    }

    public Serializer Binary { get; }

    public JsonSilo Silo { get; }

    /// <param name="service">Null for the one that is named like the assembly.</param>
    public JsonSilo NewSilo(Action<Newtonsoft.Json.JsonSerializerSettings>? configure = null, string? service = null) =>
        new(_services, settings =>
        {
            settings.SerializationBinder = new Binder(this);
            configure?.Invoke(settings);
        }, service ?? _assembly.GetName().Name);

    public override Type ResolveType(string name) => TryResolveType(name, out Type? type) ? type : throw new TypeLoadException(name);

    public override bool TryResolveType(string name, out Type type) => (type = Type.GetType(name,
        assembly => assembly.Name == _assembly.GetName().Name ? _assembly : Assembly.Load(assembly),
        (assembly, part, _) => (assembly ?? _assembly).GetType(part) ?? Type.GetType(part))!) is not null;

    /// <summary>Compiles a source with Orleans' generator, and loads it beside any other of that name.</summary>
    public static Assembly Compile(string name, string source, IEnumerable<MetadataReference> references)
    {
        var options = CSharpParseOptions.Default.WithFeatures([new("run-nullable-analysis", "never")]);
        var compilation = CSharpCompilation.Create(name, [CSharpSyntaxTree.ParseText(source, options)], references,
            new(OutputKind.DynamicallyLinkedLibrary, concurrentBuild: false, warningLevel: 0));
        object generator = Assembly.LoadFrom(Path.Combine(AppContext.BaseDirectory, "Orleans.CodeGenerator.dll"))
            .CreateInstance("Orleans.CodeGenerator.OrleansSerializationSourceGenerator")!;
        GeneratorDriverRunResult run =
            CSharpGeneratorDriver.Create([((IIncrementalGenerator)generator).AsSourceGenerator()], parseOptions: options)
                .RunGenerators(compilation).GetRunResult();
        // With the assembly's attributes, the silos of other tests would find these classes.
        compilation = compilation.AddSyntaxTrees(run.Results[0].GeneratedSources.Select(file =>
            CSharpSyntaxTree.ParseText(Regex.Replace($"{file.SourceText}", @"\[assembly: .*", ""), options)));
        using var image = new MemoryStream();
        Assert.Empty(run.Diagnostics.Concat(compilation.Emit(image).Diagnostics)
            .Where(found => found.Severity == DiagnosticSeverity.Error).Select(found => new InvalidProgramException($"{found}")));
        image.Position = 0;
        return new AssemblyLoadContext(name).LoadFromStream(image);
    }

    private sealed class Binder(Release release) : Newtonsoft.Json.Serialization.DefaultSerializationBinder
    {
        public override Type BindToType(string? assemblyName, string typeName) => release.ResolveType($"{typeName}, {assemblyName}");
    }
}
