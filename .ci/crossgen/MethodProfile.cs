using System.Buffers.Binary;
using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Orleans.Raft.Crossgen;

/// <summary>
/// Writes a list of methods as a profile for the ReadyToRun compiler (MIBC). Such a profile is an assembly. Its method
/// <c>AssemblyDictionary</c> names groups, and each group is a method that loads the tokens of the listed methods.
/// </summary>
internal static class MethodProfile
{
    public static byte[] Encode(IEnumerable<MethodBase> methods)
    {
        var assembly = new PersistedAssemblyBuilder(new AssemblyName("Profile"), typeof(object).Assembly);
        ModuleBuilder module = assembly.DefineDynamicModule("Profile");
        MethodBuilder group = Define(module, "Group", code =>
        {
            foreach (MethodBase method in methods)
            {
                if (method is MethodInfo ordinary) code.Emit(OpCodes.Ldtoken, ordinary);
                else code.Emit(OpCodes.Ldtoken, module.GetMethodMetadataToken((ConstructorInfo)method));
                code.Emit(OpCodes.Pop);
            }
        });
        Define(module, "AssemblyDictionary", code =>
        {
            // The compiler reads a group only if it names an assembly of the version bubble.
            code.Emit(OpCodes.Ldstr, "System.Private.CoreLib;");
            code.Emit(OpCodes.Ldtoken, group);
            code.Emit(OpCodes.Pop);
        });
        module.CreateGlobalFunctions();

        MetadataBuilder metadata = assembly.GenerateMetadata(out BlobBuilder bodies, out _);
        AssemblyReferenceHandle canon = metadata.AddAssemblyReference(metadata.GetOrAddString("System.Private.Canon"),
            new Version(), culture: default, publicKeyOrToken: default, flags: 0, hashValue: default);
        var image = new BlobBuilder();
        new ManagedPEBuilder(PEHeaderBuilder.CreateLibraryHeader(), new MetadataRootBuilder(metadata), bodies)
            .Serialize(image);
        byte[] bytes = image.ToArray();
        MoveCanon(bytes, canon);
        return bytes;
    }

    private static MethodBuilder Define(ModuleBuilder module, string name, Action<ILGenerator> emit)
    {
        MethodBuilder method = module.DefineGlobalMethod(name, MethodAttributes.Static, typeof(void), []);
        emit(method.GetILGenerator());
        method.GetILGenerator().Emit(OpCodes.Ret);
        return method;
    }

    /// <summary>
    /// In generic code, the type <c>System.__Canon</c> stands for all reference types. The compiler expects it in an
    /// assembly that does not exist, so reflection cannot name it there. This method corrects the reference.
    /// </summary>
    private static void MoveCanon(byte[] image, AssemblyReferenceHandle canon)
    {
        using var file = new PEReader(new MemoryStream(image));
        MetadataReader reader = file.GetMetadataReader();
        TypeReferenceHandle type = reader.TypeReferences
            .Single(handle => reader.StringComparer.Equals(reader.GetTypeReference(handle).Name, "__Canon"));
        int row = file.PEHeaders.MetadataStartOffset + reader.GetTableMetadataOffset(TableIndex.TypeRef)
            + ((MetadataTokens.GetRowNumber(type) - 1) * reader.GetTableRowSize(TableIndex.TypeRef));
        // The first column of the row is the type's assembly (ECMA-335, II.22.38).
        BinaryPrimitives.WriteUInt16LittleEndian(image.AsSpan(row), (ushort)CodedIndex.ResolutionScope(canon));
    }
}
