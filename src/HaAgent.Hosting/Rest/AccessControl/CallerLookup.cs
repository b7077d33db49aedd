using System.Net;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;

namespace HaAgent.Hosting.Rest.AccessControl;

/// <summary>Identifies the caller of a connection by its two endpoints. May block.</summary>
internal delegate Caller CallerFinder(IPEndPoint client, IPEndPoint server);

/// <summary>Identifies a <see cref="Caller"/> by the owner of the client's socket.</summary>
internal static class CallerLookup
{
    /// <summary>Blocks while it reads the kernel's table of connections.</summary>
    public static Caller Find(IPEndPoint client, IPEndPoint server)
    {
        var ends = (Client: TcpSocket.Normalize(client), Server: TcpSocket.Normalize(server));
        var socket = OptionalRead.Run(() =>
            TcpSocket.ListConnectedTo(server.Port).FirstOrDefault(other => (other.Local, other.Remote).Equals(ends))
        );
        if (socket is null)
        {
            // The socket of a local client is not found if it has reset the connection, or connects through NAT.
            var address = TcpSocket.Unmap(client.Address);
            return HostAddresses.IsLocalAddress(address) ? Caller.OtherLocalUser : Caller.Remote;
        }

        var isAdministrator = socket.Owner == 0 || socket.Owner == UnixFileSystem.CurrentUserId;
        return isAdministrator ? Caller.Administrator : Caller.OtherLocalUser;
    }
}
