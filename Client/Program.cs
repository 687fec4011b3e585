using Orleans.Raft.Client;
using Orleans.Raft.CommandLine;

using StartProfile? profile = StartProfile.Begin("kv");
var arguments = new KvArguments();
arguments.Root.SetAction(async (parsed, cancellation) =>
{
    KvRequest request;
    try
    {
        request = arguments.Read(parsed);
    }
    catch (ArgumentException failure)
    {
        return StrictCommandLine.Refuse(failure.Message);
    }
    if (request.NoColor) Environment.SetEnvironmentVariable("NO_COLOR", "1");
    int code = await KvTool.RunAsync(request, cancellation);
    if (code == 0) profile?.Keep();
    return code;
});
return await StrictCommandLine.RunAsync(arguments.Root, arguments.Split(args));
