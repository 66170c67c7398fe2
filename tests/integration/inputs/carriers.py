"""Scapy builds a capture for each carrier. Troupe must find the same inner bytes as tshark, and name the way in."""
import pathlib
import sys
import unittest

import scapy.all as net
from scapy.contrib import erspan, geneve, gtp, mpls
from scapy.layers import can, usb

from harness import CAPTURES, InFolder, classify, column, read, shell

PAYLOADS = [b"\xf1first", b"\xf2second!", b"\xf3" + bytes(range(60))]
ETHER = net.Ether(src="02:00:00:00:00:01", dst="02:00:00:00:00:02")
OUTER = ETHER / net.IP(src="192.0.2.1", dst="192.0.2.2")
PORTS = net.UDP(sport=50000, dport=7777)
INNER = net.IP(src="10.0.0.1", dst="10.0.0.2") / PORTS
INNER6 = net.IPv6(src="2001:0:1::1", dst="2001:db8::2") / PORTS
SNAP = net.LLC() / net.SNAP() / INNER


def udp(port):
    return OUTER / net.UDP(sport=49999, dport=port)


class Carriers(InFolder):
    def write(self, packets, link_type=1):
        for index, packet in enumerate(packets):
            packet.time = 17e8 + index
        net.wrpcap("built.pcap", packets, linktype=link_type)
        return "built.pcap"

    def check(self, title, path, group, field, expected=PAYLOADS, options=""):
        with self.subTest(title):
            path = self.keep(title, pathlib.Path(path).read_bytes())
            shown = shell(f"tshark -r {path} {options} -T fields -E occurrence={'l' if field == 'udp.payload' else 'a'} -e {field}")
            found = [message["hex"] for message in read(path).messages if message["group"] == group]
            print(f"\n  {title}: {group}", end="", file=sys.stderr)
            self.assertEqual(found, [payload.hex() for payload in expected])
            self.assertEqual(found, shown.decode().replace(",", " ").split())

    def test_tunnels_are_opened_and_named(self):
        extension = gtp.GTP_U_Header(gtp_type=255, E=1, next_ex=0x85) / gtp.GTPPDUSessionContainer(type=1, QFI=9)
        for title, name, layers in [
            ("GRE", "GRE", OUTER / net.GRE() / INNER),
            ("GRE with all fields", "GRE 5", OUTER / net.GRE(chksum_present=1, key_present=1, key=5, seqnum_present=1) / INNER6),
            ("GRE of PPTP", "GRE", OUTER / net.GRE_PPTP(seqnum_present=1, acknum_present=1) / net.PPP() / INNER),
            ("ERSPAN I", "ERSPAN", OUTER / net.GRE(proto=0x88be) / ETHER / INNER),
            ("ERSPAN II", "ERSPAN 3", OUTER / net.GRE(seqnum_present=1) / erspan.ERSPAN_II(ver=1, session_id=3) / ETHER / INNER),
            ("ERSPAN III", "ERSPAN 4", OUTER / net.GRE(seqnum_present=1) / erspan.ERSPAN_III(session_id=4) / ETHER / INNER),
            ("VXLAN", "VXLAN 7", udp(4789) / net.VXLAN(flags=8, vni=7) / ETHER / net.Dot1Q() / INNER),
            ("Geneve", "Geneve 8", udp(6081) / geneve.GENEVE(vni=8, optionlen=2, options=[geneve.GeneveOptions(length=1, data=b"abcd")]) / ETHER / INNER),
            ("GTP-U", "GTP-U", udp(2152) / gtp.GTP_U_Header(gtp_type=255, teid=1) / INNER),
            ("GTP-U with an extension", "GTP-U", udp(2152) / extension / INNER6),
            ("pseudowire with control word", "MPLS pseudowire", ETHER / mpls.MPLS(label=99) / mpls.EoMCW() / ETHER / INNER),
            ("pseudowire without one", "MPLS pseudowire", ETHER / mpls.MPLS(label=98) / ETHER / INNER),
            ("PPPoE", "PPPoE", ETHER / net.PPPoE(sessionid=9) / net.PPP() / INNER),
            ("L2TP", "L2TP", udp(1701) / net.L2TP(hdr="length", version=2, session_id=2) / net.HDLC() / net.PPP() / INNER),
            ("AH", "AH", OUTER / net.AH(nh=17, payloadlen=4, icv=bytes(12)) / PORTS),
            ("Teredo", "Teredo", udp(3544) / INNER6),
            ("nested", "IP in IP / GRE", OUTER / OUTER.payload / net.GRE() / ETHER / INNER),
        ]:
            self.check(title, self.write([layers / payload for payload in PAYLOADS]), name + " / UDP/7777", "udp.payload",
                       options="-d mpls.label==99,pwethcw -d mpls.label==98,pwethnocw")

    def test_the_outer_and_the_inner_flow_of_a_tunnel_are_named(self):
        packets = [udp(4789) / net.VXLAN(flags=8, vni=7) / packet for packet in net.rdpcap(str(CAPTURES / "modbus_poll.pcap"))]
        self.assertEqual({(flow.get("tunnels"), flow["label"], flow["named_by"] == "header") for flow in classify(self.write(packets))},
                         {("VXLAN 7", "Modbus", False), (None, "VXLAN", True)})

    def test_wireless_frames_are_opened(self):
        for title, link_type, layers in [
            ("radiotap", 127, net.RadioTap(present="TSFT+Flags", Flags="FCS") / net.Dot11FCS(type=2, subtype=8, FCfield=1) / net.Dot11QoS() / SNAP),
            ("PPI", 192, net.PPI(dlt=105) / net.Dot11(type=2, FCfield=3) / SNAP),
        ]:
            self.check(title, self.write([layers / payload for payload in PAYLOADS], link_type), "UDP/7777", "udp.payload")
        only_mac = " ".join("--disable-protocol " + name for name in ["6lowpan", "zbee_nwk", "zbee_nwk_gp", "lwm"])
        for title, link_type, header in [("802.15.4", 230, net.Dot15d4(fcf_frametype=1, fcf_srcaddrmode=3)),
                                         ("802.15.4 with FCS", 195, net.Dot15d4FCS(fcf_frametype=1, fcf_srcaddrmode=2, fcf_panidcompress=1))]:
            packets = [header / net.Dot15d4Data(src_addr=5) / payload for payload in PAYLOADS]
            self.check(title, self.write(packets, link_type), "802.15.4/data", "data.data", options=only_mac)

    def test_can_frames_are_opened(self):
        frames = [can.CAN(identifier=0x123, data=payload) for payload in PAYLOADS[:2]]
        self.check("CAN", self.write(frames, 227), "CAN/0x123", "data.data", PAYLOADS[:2])
        net.conf.contribs["CAN"]["swap-bytes"] = True  # Linux cooked has the byte order of the host.
        self.check("CAN over SLL", self.write([net.CookedLinux(lladdrtype=280, proto=12) / frame for frame in frames], 113), "CAN/0x123", "data.data", PAYLOADS[:2])

    def test_bluetooth_values_are_reassembled(self):
        packets = []
        for payload in PAYLOADS:
            frame = bytes(net.L2CAP_Hdr(cid=4) / net.ATT_Hdr() / net.ATT_Handle_Value_Notification(gatt_handle=14, value=payload))
            packets += [net.HCI_PHDR_Hdr(direction=1) / net.HCI_Hdr() / net.HCI_ACL_Hdr(handle=64, PB=1 if offset else 2) / frame[offset:offset + 27]
                        for offset in range(0, len(frame), 27)]
        self.check("Bluetooth HCI", self.write(packets, 201), "Bluetooth/ATT 0x000e", "btatt.value")
        shell("editcap -F btsnoop built.pcap hci.log")
        self.check("editcap -F btsnoop", "hci.log", "Bluetooth/ATT 0x000e", "btatt.value")
        self.assertEqual(read("hci.log").messages, read("built.pcap").messages)
        self.assertEqual(column(read("hci.log").messages, "direction"), ["s2c"] * 3)

    def test_usb_transfers_are_opened(self):
        packets = [usb.USBpcap(headerLen=27, function=9, info=1, bus=1, device=5, endpoint=0x82, transfer=3, dataLength=len(payload)) / payload for payload in PAYLOADS]
        self.check("USBPcap", self.write(packets, 249), "USB/1.5.2", "usb.capdata")

    def test_sctp_chunks_are_unbundled_and_reassembled(self):
        def chunk(number, stream, data, first=1, last=1):
            return net.SCTPChunkData(tsn=number, stream_id=stream, stream_seq=0, proto_id=0, beginning=first, ending=last, data=data)

        header = OUTER / net.SCTP(sport=50000, dport=7777, tag=1)
        packets = [header / chunk(1, 0, PAYLOADS[0]) / chunk(2, 1, PAYLOADS[1]), header / chunk(2, 1, PAYLOADS[1]),
                   header / chunk(4, 2, PAYLOADS[2][30:], first=0), header / chunk(3, 2, PAYLOADS[2][:30], last=0)]
        self.check("SCTP", self.write(packets), "SCTP/7777", "data.data", options="-o sctp.reassembly:TRUE")

    def test_doubled_packets_count_once_and_a_wrong_link_type_is_mended(self):
        for name in ["dns", "mqtt"]:
            original = CAPTURES / f"{name}.pcap"
            for remark, command in [("count once", f"editcap -t 0.00002 {original} - | mergecap -w changed {original} -"),
                                    ("packets are EN10MB", f"editcap -T linux-sll {original} changed"),
                                    ("packets are RAW", f"editcap -L -C 14 {original} changed")]:
                shell(command)
                self.assertIn(remark, read("changed").remarks)
                self.assertEqual(column(read("changed").messages, "hex"), column(read(original).messages, "hex"))
                self.assertEqual(column(classify("changed"), "packets"), column(classify(original), "packets"))


if __name__ == "__main__":
    unittest.main()
