using HaAgent.Testing;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests.Support;

public class PostgresInstallationTests
{
    [Theory]
    [InlineData("17", "13/bin/postgres", "17/bin/postgres", "15/bin/postgres")]
    [InlineData("16", "16/bin/postgres", "18/bin/psql")]
    [InlineData("13", "13/bin/postgres", "99/bin/postgres")]
    [InlineData(null, "12/bin/postgres")]
    public void SelectsTheNewestSupportedServer(string? expected, params string[] files)
    {
        using var root = TempDirectory.Create("pg");
        foreach (var file in files.Select(root.GetFilePath))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            File.WriteAllText(file, "");
        }

        var found = PostgresInstallation.FindNewest(root.Path);

        Assert.Equal(expected is null ? null : root.GetFilePath($"{expected}/bin"), found);
    }
}
