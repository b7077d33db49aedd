using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Server.Monitoring;

public class RelationFilesTests
{
    [Theory]
    [InlineData(1000, 34)]
    [InlineData(25, 25)]
    public void CountsDatabasesAndTablespaces_UpToLimit(int limit, int expected)
    {
        using var root = TempDirectory.Create("files");
        var data = Path.Join(root.Path, "data");
        CreateFiles(Path.Join(data, "base", "5"), 10);
        CreateFiles(Path.Join(data, "pg_wal"), 100);
        CreateFiles(Path.Join(root.Path, "space", "PG_15_202209061", "5"), 20);
        Directory.CreateDirectory(Path.Join(data, "pg_tblspc"));
        Directory.CreateSymbolicLink(Path.Join(data, "pg_tblspc", "16384"), Path.Join(root.Path, "space"));

        Assert.Equal(expected, RelationFiles.Count(data, limit, Timeout.InfiniteTimeSpan));
    }

    [Fact]
    public void ReturnsFilesFoundSoFar_WhenDirectoryCannotBeListed()
    {
        using var data = TempDirectory.Create("files");
        CreateFiles(Path.Join(data.Path, "base", "5"), 10);

        Assert.Equal(11, RelationFiles.Count(data.Path, limit: 1000, Timeout.InfiniteTimeSpan));
    }

    [Fact]
    public void FindsDatabasesWithInitializationForks_InAllTablespaces()
    {
        using var data = TempDirectory.Create("files");
        string[] files =
        [
            "base/5/16390_init",
            "base/6/pg_internal.init",
            "base/6/16400_fsm",
            "pg_tblspc/16384/PG_15_202209061/7/16410_init",
        ];
        foreach (var path in files.Select(file => Path.Join(data.Path, file)))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllBytes(path, []);
        }

        Assert.Equal(["5", "7"], RelationFiles.FindDatabasesWithUnloggedRelations(data.Path).Order());
    }

    private static void CreateFiles(string directory, int count)
    {
        Directory.CreateDirectory(directory);
        for (var i = 0; i < count; i++)
        {
            File.WriteAllBytes(Path.Join(directory, $"{i}"), []);
        }
    }
}
