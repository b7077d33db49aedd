using HaAgent.HostSetup.Clusters;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;
using HaAgent.Platform.Logins;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Testing;

namespace HaAgent.Tests.HostSetup;

public class HostFilesTests
{
    private const string StoredState = """
        {"format": 1, "id": "0123456789abcdef", "machine_id": "m", "name": "db1", "address": "10.0.0.1",
         "cluster": {"name": "shop", "port": 5433, "database": null, "listens_everywhere": false, "certificate_names": ["db"]},
         "stage": "Recovering", "has_data": true, "has_etcd": true, "invitation_id": null, "postgres_version": null,
         "server": {"version": 17, "name": "main", "data_directory": "/data"}, "successor": null,
         "recovery": {"lost": ["10.0.0.2"], "old_etcd": "ab"}}
        """;

    private static readonly HostState Adopted = HostState.Parse(StoredState);

    [Fact]
    public void ReadsTheStoredFormats()
    {
        var record = ClusterAccess.ParseHost(
            """{"format":1,"id":"0123456789abcdef","name":"db1","address":"10.0.0.1","has_data":true,"etcd_user":"db1-0123456789abcdef","authority":"AB"}"""
        );

        Assert.Equal(string.Concat(StoredState.Split()), string.Concat(Adopted.ToJson().Split()));
        Assert.Equal(HostRecord.Of(Adopted, "AB"), record);
    }

    [Theory]
    [InlineData("\"format\": 1", "\"format\": 2", "later version")]
    [InlineData("\"name\": \"db1\",", "", "damaged")]
    [InlineData("}}", "", "damaged")]
    public void NamesAnUnusableState(string intact, string changed, string message) =>
        Assert.Contains(
            message,
            Assert
                .Throws<SetupException>(() =>
                    HostState.Parse(StoredState.Replace(intact, changed, StringComparison.Ordinal))
                )
                .Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void OnlyTheFirstMemberCanCreateACluster()
    {
        Assert.Null(AgentFile.Create(Adopted, 17)["bootstrap"]);
        Assert.Null(AgentFile.CreateFirst(Adopted, 17)["bootstrap"]!["dcs"]!["postgresql"]!["pg_hba"]);
        Assert.Equal("haagent", AgentFile.CreateFirst(Adopted, 17).Last().Key);
    }

    [Fact]
    public void VerifierMatchesOnlyItsPassword()
    {
        var verifier = ClusterPasswords.CreateVerifier("0123abcd");

        Assert.True(StoredPassword.Matches(verifier, "0123abcd"));
        Assert.False(StoredPassword.Matches(verifier, "0123abce"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void PlainServerKeepsItsSettings_AndWaitsForNoStandby(bool staysInDirectory)
    {
        using var directory = TempDirectory.Create("plain");
        var target = staysInDirectory ? directory.Path : directory.GetFilePath("other");
        Directory.CreateDirectory($"{target}/conf.d");
        File.WriteAllText(
            directory.GetFilePath("postgresql.base.conf"),
            "# Mine\nwork_mem = 8MB\nsearch_path = 'a''b'"
        );
        File.WriteAllText(
            directory.GetFilePath("postgresql.conf"),
            """
            include 'postgresql.base.conf'
            work_mem = '17MB'
            synchronous_standby_names = '*'
            synchronized_standby_slots = 'db2'
            primary_conninfo = 'host=db2'
            ssl_ca_file = 'ca.crt'
            """
        );

        var text = PlainSettings.Compose(directory.Path, target, Adopted.Server!, keepsCa: false);

        File.WriteAllText($"{target}/postgresql.conf", text);
        var settings = ConfReader.Read($"{target}/postgresql.conf");
        Assert.Equal(("17MB", "a'b", "/data"), (Find("work_mem"), Find("search_path"), Find("data_directory")));
        Assert.DoesNotMatch("synchron|primary_conninfo|ssl_ca_file|base.conf", text);
        Assert.Equal(staysInDirectory, text.StartsWith("# Mine", StringComparison.Ordinal));

        string? Find(string name) => settings.FindEffective(name)?.Value;
    }
}
