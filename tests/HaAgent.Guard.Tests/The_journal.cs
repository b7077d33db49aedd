using System.IO.Pipes;
using System.Text;

namespace HaAgent.Guard.Tests;

public class The_journal
{
    /// <summary>The default capacity of a Linux pipe, in bytes.</summary>
    private const int PipeRoom = 65536;

    [Fact]
    public void Keeps_a_line_that_nobody_reads_until_somebody_does()
    {
        using var reader = new AnonymousPipeServerStream(PipeDirection.In);
        using var writer = new AnonymousPipeClientStream(PipeDirection.Out, reader.ClientSafePipeHandle);
        writer.Write(new byte[PipeRoom]);
        var journal = new GuardJournal((int)reader.ClientSafePipeHandle.DangerousGetHandle());
        journal.Notice("the first");
        journal.SayWhatIsLeft();
        journal.Notice("the second");
        reader.ReadExactly(new byte[PipeRoom]);
        journal.SayWhatIsLeft();
        writer.Write("end\n"u8);

        using var text = new StreamReader(reader, Encoding.UTF8);
        Assert.EndsWith("lease guard: the first", text.ReadLine(), StringComparison.Ordinal);
        Assert.EndsWith("lease guard: the second", text.ReadLine(), StringComparison.Ordinal);
        Assert.Equal("end", text.ReadLine());
    }
}
