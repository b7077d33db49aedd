using System.Runtime.InteropServices;
using HaAgent.Platform.FileSystem;

namespace HaAgent.Platform.Tests.FileSystem;

public class UnixFileSystemTests
{
    [Fact]
    public void RenameAndLink_ReportTheCauseOfAFailure()
    {
        Action<string, string>[] calls = [UnixFileSystem.Rename, UnixFileSystem.Link];
        foreach (var call in calls)
        {
            Marshal.SetLastPInvokeError(0);
            var error = Assert.Throws<IOException>(() => call("/dev/null/a", "/dev/null/b"));
            Assert.EndsWith("Not a directory", error.Message, StringComparison.Ordinal);
        }
    }
}
