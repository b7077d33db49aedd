using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests;

/// <summary>Compares the parser with PostgreSQL's own reading of the same files.</summary>
public class The_reader_of_configuration_files
{
    [Theory]
    [InlineData("data_directory = '/a/b'")]
    [InlineData("data_directory='/a/b'# why")]
    [InlineData("\t data_directory  '/a/b'  # why")]
    [InlineData("Data_Directory = '/a/b'")]
    [InlineData("#data_directory = '/a/b'")]
    [InlineData("data_directory = '/a/it''s'\r")]
    [InlineData(@"data_directory = '/a/\\x\'y\103#'")]
    [InlineData("data_directory = '/a'\nport = 5\ndata_directory = '/b'\nport = 7")]
    [InlineData("data_directory = '/a'\ninclude 'more.conf'")]
    [InlineData("include 'more.conf'\ndata_directory = '/a'")]
    [InlineData("include_if_exists = 'nowhere.conf'\ninclude_if_exists='sub.d/a.conf'")]
    [InlineData("Include_Dir 'sub.d'")]
    [InlineData("port = 5432\nlog_line_prefix = '%m data_directory = ''/no'' '")]
    public async Task Finds_the_data_directory_that_PostgreSQL_finds(string text)
    {
        var folder = TestServer.NewFolder();
        var conf = Path.Combine(folder, "x.conf");
        await File.WriteAllTextAsync(conf, text + "\n", TestServer.Stop);
        await File.WriteAllTextAsync(Path.Combine(folder, "more.conf"), "data_directory = '/more'\n", TestServer.Stop);
        var inner = Directory.CreateDirectory(Path.Combine(folder, "sub.d")).FullName;
        foreach (
            var (name, place) in new[]
            {
                ("a.conf", "/sub/a"),
                ("b.conf", "/sub/b"),
                ("B.conf", "/sub/B"),
                (".c.conf", "/hidden"),
                ("d.txt", "/text"),
            }
        )
        {
            await File.WriteAllTextAsync(Path.Combine(inner, name), $"data_directory = '{place}'\n", TestServer.Stop);
        }

        var asked = await new ProcessRunner(TestServer.Clock).RunAsync(
            new(
                Path.Combine(PostgresInstallation.BinDirectory, "postgres"),
                ["-C", "data_directory", "-D", folder, "--config-file=" + conf]
            ),
            TestServer.Soon,
            TestServer.Stop
        );

        Assert.True(asked.Succeeded, asked.Complaint);
        Assert.Equal(asked.Output.TrimEnd('\n'), ConfReader.Read(conf).InForce("data_directory")?.Value ?? folder);
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public void Names_the_file_and_the_line()
    {
        var folder = TestServer.NewFolder();
        var inner = Path.Combine(folder, "inner.conf");
        File.WriteAllText(inner, "# one\n\nport = 5\n");
        File.WriteAllText(Path.Combine(folder, "outer.conf"), "include 'inner.conf'\ninclude 'missing.conf'\n");

        var settings = ConfReader.Read(Path.Combine(folder, "outer.conf"));

        Assert.Equal($"{inner}, line 3,", settings.InForce("port")!.Place);
        Assert.Equal("missing.conf", Assert.Single(settings, setting => setting.IsBrokenInclude()).Value);
        Directory.Delete(folder, recursive: true);
    }
}
