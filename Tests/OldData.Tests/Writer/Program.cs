using Orleans.Raft.OldData.Tests;

(string release, string folder) = (args[0], args[1]);
await StoreWriter.WriteAsync(release, Directory.CreateDirectory(Path.Combine(folder, "embedded")).FullName);
#if HAS_APPLICATION
await ApplicationWriter.WriteAsync(release, Directory.CreateDirectory(Path.Combine(folder, "application")).FullName);
#endif
