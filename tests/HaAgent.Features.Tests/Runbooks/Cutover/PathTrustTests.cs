using HaAgent.Features.Runbooks.Cutover;

namespace HaAgent.Features.Tests.Runbooks.Cutover;

public sealed class PathTrustTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("haagent-");

    public void Dispose() => _root.Delete(recursive: true);

    [Theory]
    [InlineData("755", false, true)]
    [InlineData("1777", false, true)]
    [InlineData("770", false, false)]
    [InlineData("757", false, false)]
    [InlineData("2775", false, false)]
    [InlineData("2775", true, true)]
    [InlineData("777", true, false)]
    public void ExaminesEveryDirectoryOnThePath(string mode, bool isInPod, bool isTrusted)
    {
        var shared = Create("shared", mode);
        Create("shared/own", "700");
        File.CreateSymbolicLink(Path.Join(shared, "out"), Create("safe", "700"));
        File.CreateSymbolicLink(GetPath("safe/in"), "../shared/own");
        File.CreateSymbolicLink(GetPath("through"), "shared/out");
        var trust = new PathTrust(GetPath("data"), isInPod);

        string[] paths = ["shared", "shared/own/", "shared/missing/too", "safe/in", "safe/in/..", "through"];

        Assert.All(paths, path => Assert.Equal(isTrusted, trust.FindProblem(GetPath(path)) is null));
    }

    [Fact]
    public void TrustsThePathToTheDataDirectory()
    {
        var volume = Create("volume", "2777");
        var trust = new PathTrust(Path.Join(volume, "data"), isInPod: false);

        Assert.Null(trust.FindProblem(volume));
        Assert.NotNull(trust.FindProblem(Create("volume/scratch", "770")));
    }

    [Fact]
    public void ClosesAnExistingWorkDirectoryToItsGroup()
    {
        var work = Create("work", "770");

        PrivateDirectory.Create(work);

        Assert.False(File.GetUnixFileMode(work).HasFlag(UnixFileMode.GroupWrite));
    }

    private string GetPath(string name) => Path.Join(_root.FullName, name);

    private string Create(string name, string mode)
    {
        Directory.CreateDirectory(GetPath(name)).UnixFileMode = (UnixFileMode)Convert.ToInt32(mode, 8);
        return GetPath(name);
    }
}
