using System.Collections.Immutable;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;

namespace HaAgent.Configuration.Tls;

/// <summary>Whether the files of <c>restapi</c> and <c>ctl</c> can be used, before anything is started with them.</summary>
internal static class TlsFilesCheck
{
    /// <param name="notices">Gets what is no mistake, but no good idea either.</param>
    /// <exception cref="ConfigurationException">The first file that cannot be used, or settings that contradict each other.</exception>
    public static void Run(RestTlsOptions? server, CtlOptions client, ImmutableArray<string>.Builder notices)
    {
        if (server is not null)
        {
            _ = ServerTls.Read(server);
            KeyFile("restapi", server.CertificateFile!, server.KeyFile, notices); // it was read
            if (server.VerifyClient == ClientVerification.Required && client.CertificateFile is null)
            {
                notices.Add(
                    "ctl.certfile: is not set, but restapi.verify_client is required: where the other members have the same "
                        + "settings they do not answer this one, and haagentctl reaches none. When the leader fails, this node cannot "
                        + "know who is ahead of it, and commits may be lost. Give this host a client certificate."
                );
            }
        }

        _ = MemberTls.BetweenAgents(client);
        if (
            server is not null
            && client is { Authentication: not null, Insecure: false }
            && !MemberTls.AgentVerifies(client)
        )
        {
            notices.Add(
                "ctl.cacert: is not set, nor is restapi.cafile, so any server at a member's address can get "
                    + "the REST password in failsafe mode. Name the CA that signs the members' certificates."
            );
        }

        if (client.CertificateFile is { } own)
        {
            if (client.CaCertificateFile is null)
            {
                notices.Add(
                    "ctl.cacert: is not set, nor is restapi.cafile, but ctl.certfile is: another member is asked only if an authority "
                        + "that this system trusts has signed its certificate. When the leader fails, this node cannot know whether one that is "
                        + "not asked is ahead of it, and commits may be lost. Name the authority that signs the members' certificates."
                );
            }

            KeyFile("ctl", own, client.KeyFile, notices);
        }
    }

    private static void KeyFile(
        string section,
        string certificateFile,
        string? keyFile,
        ImmutableArray<string>.Builder notices
    )
    {
        var (setting, path) = keyFile is null
            ? ($"{section}.certfile", certificateFile)
            : ($"{section}.keyfile", keyFile);
        if (UnixFile.IsReadableByAll(path))
        {
            notices.Add(
                $"{setting} = '{path}': every user of this machine can read the private key. Take that right away: chmod o-r."
            );
        }
    }
}
