/** The client for lockd, a replicated lock service. */
module lockd {
    requires java.net.http;

    exports lockd;
}
