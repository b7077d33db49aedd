using System.Net.Sockets;
using System.Text;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.ZooKeeper;

/// <summary>One ZooKeeper server that a test can kill, suspend and restart.</summary>
/// <param name="settings">Further lines of zoo.cfg.</param>
public sealed class ZooKeeperServer(
    int id,
    string directory,
    (string Address, TestHost? Host) placement,
    int[] ports,
    IEnumerable<string> settings
) : DcsServer($"zk{id}", directory, "zk", placement.Address, ports)
{
    /// <summary>The only user that can log in with SASL.</summary>
    public const string SaslCredential = "agent:secret";

    private const string Jars = "/usr/share/java";

    internal string Data => DataDirectory;

    /// <summary>Sends one of ZooKeeper's four-letter commands.</summary>
    public async Task<string> RunAsync(string command)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        using var client = new TcpClient();
        await client.ConnectAsync(new Uri(ClientUrl).Host, ClientPort, timeout.Token);
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(command), timeout.Token);
        using var reader = new StreamReader(client.GetStream());
        return await reader.ReadToEndAsync(timeout.Token);
    }

    protected override ChildProcessSpec BuildProcessSpec()
    {
        if (!File.Exists($"{Jars}/zookeeper.jar"))
        {
            throw new MissingPackageException("zookeeper.jar", "libzookeeper-java");
        }

        Directory.CreateDirectory(DataDirectory);
        File.WriteAllText(Path.Join(DataDirectory, "myid"), $"{id}");
        File.WriteAllText(
            Path.Join(WorkingDirectory, "jaas.conf"),
            "Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_agent=\"secret\"; };"
        );
        File.WriteAllLines(
            Path.Join(WorkingDirectory, "zoo.cfg"),
            [
                $"dataDir={DataDirectory}",
                $"clientPort={ClientPort}",
                $"clientPortAddress={placement.Address}",
                "tickTime=2000",
                "initLimit=10",
                "syncLimit=5",
                "maxSessionTimeout=120000",
                "maxClientCnxns=0",
                "preAllocSize=1024",
                "admin.enableServer=false",
                "4lw.commands.whitelist=*",
                "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
                .. settings,
            ]
        );
        var jars =
            "zookeeper zookeeper-jute metrics-core snappy-java jctools-core netty-* slf4j-api slf4j-simple commons-io"
                .Split(' ')
                .SelectMany(name => Directory.GetFiles(Jars, $"{name}.jar"));
        return new(
            InstalledPrograms.Java,
            [
                "-Xmx128m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-XX:-UsePerfData",
                "-Djava.security.auth.login.config=jaas.conf",
                "-cp",
                string.Join(':', jars),
                "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                "./zoo.cfg",
            ]
        )
        {
            LogFile = LogFile,
            WorkingDirectory = WorkingDirectory,
            Host = placement.Host,
            Unprivileged = false,
        };
    }

    protected override async Task<bool> IsHealthyAsync()
    {
        try
        {
            return (await RunAsync("srvr")).Contains("Mode: ", StringComparison.Ordinal);
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            return false;
        }
    }
}
