using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Servers;

/// <summary>Composes <c>haagent.yml</c>. It names no other host, so a change of the hosts leaves it as it is.</summary>
internal static class AgentFile
{
    private const int FirstVersionWithSynchronizedSlots = 17;

    /// <summary>Returns the configuration of a member that never creates a cluster.</summary>
    public static JsonObject Create(HostState host, int version)
    {
        var api = HostNetwork.Join(host.Address, HostNetwork.ApiPort);
        return new()
        {
            ["scope"] = host.Cluster.Name,
            ["name"] = host.Name,
            ["etcd3"] = new JsonObject
            {
                ["hosts_file"] = HostFiles.EtcdHosts,
                ["protocol"] = "https",
                ["cacert"] = HostFiles.CaCertificate,
                ["cert"] = HostFiles.MemberCertificate,
            },
            ["restapi"] = new JsonObject
            {
                ["listen"] = api,
                ["connect_address"] = api,
                ["certfile"] = HostFiles.MemberCertificate,
                ["cafile"] = HostFiles.CaCertificate,
                ["verify_client"] = "optional",
                ["authentication"] = CreateLogin(ClusterPasswords.Operator),
            },
            ["ctl"] = new JsonObject
            {
                ["cacert"] = HostFiles.CaCertificate,
                ["certfile"] = HostFiles.MemberCertificate,
            },
            ["postgresql"] = CreateServerSection(host, version),
            ["watchdog"] = new JsonObject { ["mode"] = "off" },

            // This section is the last, so that the manual's commands can append to it.
            ["haagent"] = new JsonObject
            {
                ["wait_for_peer_after_boot"] = true,
                ["tuning"] = new JsonObject { ["enabled"] = !host.Cluster.IsAdopted },
                ["client_addresses"] = new JsonArray(HostNetwork.Join(host.Address, host.Cluster.Port)),
            },
        };
    }

    /// <summary>Returns the configuration of the first member, which has the settings of the new cluster.</summary>
    public static JsonObject CreateFirst(HostState host, int version)
    {
        var server = new JsonObject { ["use_pg_rewind"] = true };
        var settings = new JsonObject
        {
            ["ttl"] = 10,
            ["loop_wait"] = 2,
            ["retry_timeout"] = 4,
            ["failsafe_mode"] = true,
            ["synchronous_mode"] = true,
            ["postgresql"] = server,
        };
        if (version >= FirstVersionWithSynchronizedSlots)
        {
            settings["manage_synchronized_standby_slots"] = true;
        }

        var bootstrap = new JsonObject { ["dcs"] = settings };
        if (!host.Cluster.IsAdopted)
        {
            server["parameters"] = new JsonObject { ["password_encryption"] = "scram-sha-256" };
            server["pg_hba"] = new JsonArray([.. ClusterLogins.GetRules(host.Cluster).Select(rule => (JsonNode)rule)]);
            bootstrap["initdb"] = new JsonArray(
                new JsonObject { ["encoding"] = "UTF8" },
                new JsonObject { ["locale"] = "C.UTF-8" },
                "data-checksums"
            );
        }

        var root = Create(host, version);
        root.Insert(root.IndexOf("postgresql"), "bootstrap", bootstrap);
        return root;
    }

    public static string Render(JsonObject root) =>
        "# You can edit this file. Then run 'systemctl reload haagent'.\n"
        + "# Change the settings of all members with 'haagentctl edit-config'.\n"
        + Yaml11Writer.WriteBlock(root, sortKeys: false);

    private static JsonObject CreateServerSection(HostState host, int version)
    {
        var cluster = host.Cluster;
        return new()
        {
            ["listen"] = $"{(cluster.ListensEverywhere ? "*" : $"localhost,{host.Address}")}:{cluster.Port}",
            ["connect_address"] = HostNetwork.Join(host.Address, cluster.Port),
            ["data_dir"] = host.DataDirectory,
            ["bin_dir"] = PostgresPrograms.GetDirectory(version),
            ["pgpass"] = HostFiles.PasswordFile,
            ["use_unix_socket"] = true,
            ["basebackup"] = new JsonObject { ["checkpoint"] = "fast" },
            ["authentication"] = new JsonObject
            {
                ["superuser"] = cluster.IsAdopted
                    ? new JsonObject { ["username"] = "postgres" }
                    : CreateServerLogin("postgres"),
                ["replication"] = CreateServerLogin(cluster.Replicator),
                ["rewind"] = CreateServerLogin(cluster.Rewinder),
            },
            ["parameters"] = new JsonObject
            {
                ["unix_socket_directories"] = "/var/run/postgresql",
                ["ssl"] = "on",
                ["ssl_cert_file"] = HostFiles.MemberCertificate,
                ["ssl_key_file"] = HostFiles.MemberCertificate,
                ["ssl_ca_file"] = HostFiles.CaCertificate,
            },
        };
    }

    private static JsonObject CreateLogin(string user) =>
        new() { ["username"] = user, ["password_file"] = ClusterPasswords.GetPath(user) };

    private static JsonObject CreateServerLogin(string user)
    {
        var login = CreateLogin(user);
        login["sslmode"] = "verify-full";
        login["sslrootcert"] = HostFiles.CaCertificate;
        login["sslcert"] = HostFiles.MemberCertificate;
        login["sslkey"] = HostFiles.MemberCertificate;
        return login;
    }
}
