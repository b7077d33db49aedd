using System.IO.Pipes;
using System.Text;
using HaAgent.Guard.Enforcement;

namespace HaAgent.Guard.Tests.Enforcement;

public class GuardLogWriterTests
{
    /// <summary>The default capacity of a Linux pipe, in bytes.</summary>
    private const int PipeCapacity = 65536;

    [Fact]
    public void BuffersLines_WhilePipeIsFull()
    {
        using var reader = new AnonymousPipeServerStream(PipeDirection.In);
        using var writer = new AnonymousPipeClientStream(PipeDirection.Out, reader.ClientSafePipeHandle);
        writer.Write(new byte[PipeCapacity]);
        var log = new GuardLogWriter((int)reader.ClientSafePipeHandle.DangerousGetHandle());
        log.BufferWarning("the first");
        log.Flush();
        log.BufferWarning("the second");
        reader.ReadExactly(new byte[PipeCapacity]);
        log.Flush();
        writer.Write("end\n"u8);

        using var text = new StreamReader(reader, Encoding.UTF8);
        Assert.EndsWith("lease guard: the first", text.ReadLine(), StringComparison.Ordinal);
        Assert.EndsWith("lease guard: the second", text.ReadLine(), StringComparison.Ordinal);
        Assert.Equal("end", text.ReadLine());
    }
}
