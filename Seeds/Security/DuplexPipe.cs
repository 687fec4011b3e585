using System.IO.Pipelines;

namespace Orleans.Raft.Seeds;

internal sealed record DuplexPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;
